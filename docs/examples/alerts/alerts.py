#!/usr/bin/env python3
"""Configures Prometheus for alerts.toml, and reports its alerts to the recorder.

    alerts.py configure FILE          checks the rules, and writes Prometheus's configuration
    alerts.py watch URL READY_FILE    prints a line of JSON for each rule, and for each alert that starts firing
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

POLL_S = 0.5
# Some metrics appear only after the first failure, or the first probe of a peer.
POLLS_PER_METRICS_CHECK = 4

STRING = r""""(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`"""
# An expression's parentheses, and all that contains letters. Only `labels` and `name` select series.
TOKEN = re.compile(
    rf"""{STRING} | \#.* | \[[^\]]*\] | \d[\w.]* | [()] | \b(?i:or|and|unless)\b(?!:)
    | \b(?i:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)
    | (?P<labels>\{{(?:{STRING}|[^}}])*\}})
    | (?P<function>\w+)\s*(?=\(|\b(?i:by|without)\b)
    | (?P<name>[a-zA-Z_:][\w:]*)\s*(?P<matchers>\{{(?:{STRING}|[^}}])*\}})?""",
    re.VERBOSE,
)
# A YAML key with all that is nested in it. Python has no YAML parser, and promtool checks the result.
GROUPS_BLOCK = re.compile(r"^( +)groups:.*(?:\n(?:\1[ -].*| *#.*| *$))*", re.MULTILINE)
KEYWORDS = {"and", "or", "unless", "bool", "offset", "atan2", "group_left", "group_right", "inf", "nan"}
# With these, a missing series gives a result.
ABSENCE_FUNCTIONS = {"absent", "absent_over_time"}


def configure(config_file: Path) -> None:
    rule_files = [file for file in os.environ.get("ALERT_RULES", "").split(":") if file]
    if not rule_files:
        sys.exit("set ALERT_RULES to a file with Prometheus's alert rules")
    rule_files = [plain for file in rule_files for plain in unwrap(Path(file), config_file.parent)]
    run_promtool("rules", *rule_files)
    interval = os.environ.get("ALERT_INTERVAL", "30s")
    endpoints = [urllib.parse.urlsplit(url) for url in os.environ["ETCDCTL_ENDPOINTS"].split(",")]
    tls_variables = {"ca_file": "ETCDCTL_CACERT", "cert_file": "ETCDCTL_CERT", "key_file": "ETCDCTL_KEY"}
    scrape = {
        "job_name": os.environ.get("ALERT_JOB", "etcd"),
        "scheme": endpoints[0].scheme,
        "tls_config": {key: os.path.abspath(os.environ[name]) for key, name in tls_variables.items() if os.environ.get(name)},
        "static_configs": [{"targets": [endpoint.netloc for endpoint in endpoints], "labels": site_labels()}],
    }
    config = {
        "global": {"scrape_interval": interval, "evaluation_interval": interval},
        "rule_files": [os.path.abspath(file) for file in rule_files],
        "scrape_configs": [scrape],
    }
    # JSON is valid YAML.
    config_file.write_text(json.dumps(config))
    run_promtool("config", str(config_file))


def site_labels() -> dict[str, str]:
    """Returns the labels that a site's service discovery would add."""
    labels = {}
    for pair in filter(None, os.environ.get("ALERT_LABELS", "").split(",")):
        name, _, value = pair.strip().partition("=")
        if not re.fullmatch(r"[a-zA-Z]\w*", name) or not value:
            sys.exit(f"ALERT_LABELS: {pair!r} is not a label; write namespace=kube-system,cluster=prod")
        if name == "instance":
            sys.exit("ALERT_LABELS: instance tells the members apart; remove it")
        labels[name] = value.strip('"')
    return labels


def unwrap(file: Path, folder: Path) -> list[str]:
    """Returns a rules file, or writes one into `folder` for each PrometheusRule of Kubernetes in it."""
    # promtool reports a missing file.
    text = file.read_text(encoding="utf-8-sig", errors="replace") if file.is_file() else ""
    if not re.search(r"""\bkind["']?: *["']?PrometheusRule""", text):
        return [str(file)]
    try:
        document = json.loads(text)
        specs = [json.dumps(item["spec"]) for item in document.get("items", [document])]
    except (ValueError, KeyError):
        specs = [block[0] for block in GROUPS_BLOCK.finditer(text)]
    if not specs:
        sys.exit(f"{file}: found no spec.groups; save it with: kubectl get prometheusrule NAME -o json")
    paths = []
    for spec in specs:
        with tempfile.NamedTemporaryFile("w", dir=folder, prefix=f"{file.name}.", encoding="utf-8", delete=False) as plain:
            plain.write(spec)
            paths.append(plain.name)
    return paths


def run_promtool(subject: str, *files: str) -> None:
    checked = subprocess.run(["promtool", "check", subject, *files], capture_output=True, text=True, check=False)
    if checked.returncode != 0:
        sys.exit(f"promtool: {' '.join(checked.stderr.split())}")


class Prometheus:
    def __init__(self, url: str) -> None:
        self.url = url
        # A proxy from the environment could not reach this network's loopback.
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def get(self, path: str, query: dict[str, str] | None = None) -> Any:
        with self.opener.open(f"{self.url}/api/v1/{path}?{urllib.parse.urlencode(query or {})}", timeout=30) as response:
            return json.load(response)["data"]

    def series(self, selector: str) -> list[dict[str, str]]:
        return list(self.get("series", {"match[]": selector}))

    def rules(self) -> Iterator[dict[str, Any]]:
        for group in self.get("rules")["groups"]:
            yield from ({**rule, "interval": group["interval"]} for rule in group["rules"])

    def wait_for_scrapes(self, members: int) -> None:
        while len(self.series("etcd_server_id")) < members:
            for target in self.get("targets")["activeTargets"]:
                if target["lastError"]:
                    sys.exit(f"Prometheus cannot scrape {target['scrapeUrl']}: {target['lastError']}")
            time.sleep(POLL_S)


def find_missing(prometheus: Prometheus, tokens: Iterator[re.Match[str]]) -> str | None:
    """Consumes tokens up to a closing parenthesis. Returns a selector without series if that leaves them without a result."""
    # `or` binds least, and needs only one of its operands.
    alternatives: list[str | None] = [None]
    is_required = True
    previous = ""
    for token in tokens:
        word = (token["function"] or token["name"] or token[0]).lower()
        missing = None
        if word == ")":
            break
        if word == "(":
            missing = find_missing(prometheus, tokens)
        elif word in ("or", "and", "unless"):
            is_required = word != "unless"
            alternatives += [None] if word == "or" else []
        elif token["labels"] or (token["name"] and word not in KEYWORDS and token["name"] != "ALERTS"):
            missing = None if prometheus.series(token[0]) else token[0].strip()
        if is_required and previous not in ABSENCE_FUNCTIONS:
            alternatives[-1] = alternatives[-1] or missing
        previous = word
    return alternatives[0] if all(alternatives) else None


def find_obstacle(prometheus: Prometheus, rule: dict[str, Any]) -> str | None:
    """Returns why a rule is unable to fire."""
    if rule.get("lastError"):
        return f"its evaluation fails: {rule['lastError']}"
    missing = find_missing(prometheus, TOKEN.finditer(rule["query"]))
    if missing is None:
        return None
    metric = missing.partition("{")[0]
    advice = " (ALERT_JOB and ALERT_LABELS set labels)" if metric and prometheus.series(metric) else ""
    return f"etcd exported no {missing}{advice}"


def describe_rules(prometheus: Prometheus) -> list[dict[str, Any]]:
    """Returns a record for each alert's name. Of several rules with one name, the slowest that can fire counts."""
    rules = list(prometheus.rules())
    records = [
        # The condition is seen after a scrape and an evaluation, and then has to last.
        {"laggard_rule": rule["name"], "needs_s": rule["duration"] + 2 * rule["interval"]}
        | {"obstacle": find_obstacle(prometheus, rule)}
        for rule in rules
        if rule["type"] == "alerting"
    ]
    if not records:
        sys.exit("the files in ALERT_RULES have no alert rules")
    records.sort(key=lambda record: (record["obstacle"] is None, record["needs_s"]))
    return list({record["laggard_rule"]: record for record in records}.values())


def watch(prometheus: Prometheus, ready_file: Path) -> None:
    instances = [urllib.parse.urlsplit(url).netloc for url in os.environ["ETCDCTL_ENDPOINTS"].split(",")]
    prometheus.wait_for_scrapes(len(instances))
    members = {instance: number for number, instance in enumerate(instances)}
    peers = {labels["server_id"]: members[labels["instance"]] for labels in prometheus.series("etcd_server_id")}
    described: list[dict[str, Any]] = []
    was_firing: set[tuple[str, int | None, int | None]] = set()
    for poll in range(sys.maxsize):
        if poll % POLLS_PER_METRICS_CHECK == 0:
            records = describe_rules(prometheus)
            for record in records:
                if record not in described:
                    print(json.dumps(record), flush=True)
            described = records
        alerts = [alert["labels"] for alert in prometheus.get("alerts")["alerts"] if alert["state"] == "firing"]
        firing = {(labels["alertname"], members.get(labels.get("instance")), peers.get(labels.get("To"))) for labels in alerts}
        for name, member, peer in sorted(firing - was_firing, key=str):
            print(json.dumps({"laggard_alert": name, "member": member, "peer": peer}), flush=True)
        was_firing = firing
        if poll == 0:
            ready_file.touch()
        time.sleep(POLL_S)


if __name__ == "__main__":
    if sys.argv[1:2] == ["configure"] and len(sys.argv) == 3:
        configure(Path(sys.argv[2]))
    elif sys.argv[1:2] == ["watch"] and len(sys.argv) == 4:
        watch(Prometheus(sys.argv[2]), Path(sys.argv[3]))
    else:
        sys.exit(__doc__)
