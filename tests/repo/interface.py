#!/usr/bin/env python3
"""Lists the interface that help and manual show, for the snapshots in tests/fixtures/interface.

    interface.py --programs target/debug LIST

The lists `json` and `tune` start sandbox clusters, and need etcd on PATH; `bundle` needs zstd.
"""

import argparse
import ast
import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LISTS = ["recorder", "analyze", "python", "bundle", "json", "tune"]
PROTOCOL_METHODS = {"__arrow_c_stream__", "__eq__", "__getitem__", "__hash__", "__iter__", "__len__"}

# Uses many options, because a manifest omits the keys of unused ones.
PLAN = """
baselines = 0

[[experiment]]
label = "keys"
duration = "3s"
warm-up = "0s"
rate = 20
mix = "put=4,list=1"
fault = "delay"
value = "100ms"
jitter = "1ms"
shape = "ramp:200ms"
peer = "leader"
at = "0.5s"
for = "1s"
also = "delay 100ms target=leader at=2s for=900ms shape=pulse:400ms/100ms follow-leader=true"
leases = 1
lease-kind = "kubernetes"
candidates = 2
watchers = 1
on-timeout = "retry"
db-size = "1MB"
etcd-flag = "snapshot-count=5000"
"""
PLAN_IN_PARTS = """
baselines = 0

[[experiment]]
label = "part"
duration = "2s"
warm-up = "0s"
rate = 20
"""


@dataclass
class Programs:
    """The recorder and the analyzer in `folder`, run in the temporary folder `home`."""

    folder: Path
    home: Path

    def start(self, program: str, *args: str) -> subprocess.Popen[str]:
        # Keeps the programs from finding the user's sandbox, containers or cluster.
        env = {name: value for name, value in os.environ.items() if not name.startswith(("ETCD", "NODES"))}
        env |= {"XDG_RUNTIME_DIR": str(self.home), "DOCKER_HOST": "unix:///nonexistent/docker.sock"}
        command = [str(self.folder / program), *args]
        return subprocess.Popen(
            command, cwd=self.home, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True
        )

    def run(self, program: str, *args: str, codes: tuple[int, ...] = (0,)) -> str:
        """Returns the standard output of a command that must exit with one of `codes`."""
        process = self.start(program, *args)
        output, _ = process.communicate()
        if process.returncode not in codes:
            sys.exit(f"{program} {' '.join(args)}: exit code {process.returncode}")
        return output


def commands(programs: Programs, *command: str) -> Iterator[str]:
    """Yields a command, its subcommands, options and their values, as in `recorder run --fault=delay`."""
    name = " ".join(command)
    yield name
    option = ""
    # Subcommands come first, under any number of headings.
    lists_commands = True
    for line in programs.run(*command, "--help").splitlines():
        text = line.lstrip()
        indent = len(line) - len(text)
        if indent == 0:
            lists_commands &= text not in ("Arguments:", "Options:")
            # A list in the text below the options is not a list of values.
            if text:
                option = ""
        elif lists_commands and indent == 2:
            if (subcommand := text.split()[0]) != "help":
                yield from commands(programs, *command, subcommand)
        elif indent <= 6 and (flags := re.match(r"(?:(-\w), )?(--[\w-]+)", text)):
            option = f"{name} {flags[2]}"
            yield from (f"{name} {flag}" for flag in flags.groups() if flag)
        elif option and (value := re.match(r"- ([^: ]+)", text)):
            yield f"{option}={value[1]}"
        if values := re.search(r"\[possible values: (.*)\]", text):
            yield from (f"{option}={value}" for value in values[1].split(", "))


def python_names(prefix: str, nodes: list[ast.stmt]) -> Iterator[str]:
    """Yields public classes, functions and their parameters, as in `_runs Runs.summary pattern`."""
    for node in nodes:
        if not isinstance(node, (ast.ClassDef, ast.FunctionDef)):
            continue
        if node.name.startswith("_") and node.name not in PROTOCOL_METHODS:
            continue
        name = prefix + node.name
        yield name
        if isinstance(node, ast.ClassDef):
            yield from python_names(f"{name}.", node.body)
        else:
            parameters = node.args.posonlyargs + node.args.args + node.args.kwonlyargs
            yield from (f"{name} {parameter.arg}" for parameter in parameters if parameter.arg != "self")


def python(package: Path) -> Iterator[str]:
    for module in package.glob("*.py"):
        yield from python_names(f"{module.stem} ", ast.parse(module.read_text()).body)


def keys(prefix: str, value: object) -> Iterator[str]:
    """Yields the paths of all keys as jq writes them, as in `manifest.json .cluster.members[].name`."""
    if isinstance(value, dict):
        for key, inner in value.items():
            yield f"{prefix}.{key}"
            yield from keys(f"{prefix}.{key}", inner)
    elif isinstance(value, list):
        for inner in value:
            yield from keys(f"{prefix}[]", inner)


def output_keys(programs: Programs, name: str, options: str, codes: tuple[int, ...] = (0,)) -> Iterator[str]:
    yield from keys(f"{name} ", json.loads(programs.run(*name.split(), *options.split(), codes=codes)))


def cluster_keys(programs: Programs) -> Iterator[str]:
    """Yields the keys that the commands for a running cluster print."""
    programs.run("recorder", "up", "--cluster", "sandbox")
    try:
        yield from output_keys(programs, "recorder status", "--format json")
        yield from output_keys(programs, "recorder test", "--json --skip member-failure --skip lease", (0, 1))
        yield from output_keys(programs, "recorder bench", "--json --rate 20 --operations 5 --warm-up 0")
        with programs.start("recorder", "status", "--watch", "200ms", "--format", "json") as watch:
            try:
                assert watch.stdout
                watch.stdout.readline()
                programs.run("recorder", "kill", "etcd1")
                updates = (json.loads(line) for _, line in zip(range(50), watch.stdout, strict=False))
                yield from keys("recorder status --watch ", next(update for update in updates if update["changes"]))
            finally:
                watch.terminate()
    finally:
        programs.run("recorder", "down")


@contextmanager
def busy_cpu() -> Iterator[None]:
    """Confines new programs to one CPU and keeps it busy, so that a run is disturbed on a machine of any size."""
    cpus = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(cpus)})
    with subprocess.Popen(["nice", "sh", "-c", "while :; do :; done"]) as neighbour:
        try:
            yield
        finally:
            neighbour.kill()
            os.sched_setaffinity(0, cpus)


def file_keys(programs: Programs) -> Iterator[str]:
    """Yields the keys in the files of two sweeps and of an imported run."""
    (programs.home / "plan.toml").write_text(PLAN)
    # A run whose short faults cannot be confirmed on a busy machine fails, but has all keys.
    programs.run("recorder", "sweep", "plan.toml", "--cluster", "sandbox", codes=(0, 1))
    (programs.home / "parts.toml").write_text(PLAN_IN_PARTS)
    with busy_cpu():
        programs.run("recorder", "sweep", "parts.toml", "--cluster", "sandbox", "--part", "1/1")
    older = programs.home / "older"
    older.mkdir()
    (older / "latency.log").write_text("end_ms,latency_ms\n100,2\n")
    (older / "metadata.txt").write_text("status=failed: killed\n")
    programs.run("analyze", "import", "older")
    results = programs.home / "etcd_bench_results"
    for name, pattern in [("manifest.json", "*/manifest.json"), ("sweeps/ID.json", "sweeps/*.json")]:
        for file in results.glob(pattern):
            yield from keys(f"{name} ", json.loads(file.read_text()))


def bundle_keys(programs: Programs) -> Iterator[str]:
    """Yields the keys in the files of a new bundle of recorded sweeps."""
    unpack = ["tar", "--zstd", "--extract", "--strip-components=1", "--directory", str(programs.home), "--file"]
    subprocess.run([*unpack, ROOT / "tests/fixtures/sweeps/recorded.tar.zst", "laggard-bundle/etcd_bench_results"], check=True)
    programs.run("analyze", "bundle", "--pattern", "delay20_mid", "--no-report", "--output", "new.tar.zst")
    subprocess.run([*unpack, programs.home / "new.tar.zst"], check=True)
    for name in ["bundle.json", "environment.json"]:
        yield from keys(f"{name} ", json.loads((programs.home / name).read_text()))


def tune_keys(programs: Programs) -> set[str]:
    options = ["--json", "--rtt", "1ms", "--budget", "80s", "--survive", "pause for=100ms"]
    report = json.loads(programs.run("recorder", "tune", *options, codes=(0, 4)))
    # The recommendation is one of the rows of `tried`, or null on a busy machine.
    return set(keys("recorder tune ", report | {"recommended": None}))


def offered(name: str, programs: Programs) -> set[str]:
    match name:
        case "python":
            return set(python(ROOT / "pybindings/python/laggard"))
        case "bundle":
            return set(bundle_keys(programs))
        case "json":
            return {*cluster_keys(programs), *file_keys(programs)}
        case "tune":
            return tune_keys(programs)
        case _:
            return set(commands(programs, name))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("list", choices=LISTS)
    parser.add_argument("--programs", type=Path, required=True, help="folder with recorder and analyze")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="laggard-") as home:
        lines = offered(args.list, Programs(args.programs.resolve(), Path(home)))
    # A build without Git does not know its commit, and so omits that key.
    print(*sorted(line for line in lines if not line.endswith(" .tool_commit")), sep="\n")


if __name__ == "__main__":
    main()
