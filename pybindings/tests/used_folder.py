"""Builds results folders from randomly chosen recordings, and clutters them as a month of use does."""

import datetime
import itertools
import json
import shutil

from conftest import FIXTURES, RECORDED, unpack

SWEEP = "20270201_000000_study"
EARLIER_SWEEP = "20270101_000000_study"


def manifest(run):
    return json.loads((run / "manifest.json").read_text())


def edit(run, changes):
    fields = manifest(run)
    for path, value in changes.items():
        *parents, last = path.split(".")
        parent = fields
        for name in parents:
            parent = parent[name]
        parent[last] = value
    (run / "manifest.json").write_text(json.dumps(fields))


def external(host, first_id=1):
    """The changes that move a run to an external cluster."""
    members = [{"name": f"etcd{n}", "id": f"{first_id + n:x}", "client_url": f"http://{host}{n}:2379", "peer_url": ""} for n in range(3)]
    return {"spec.cluster.backend": "endpoints", "cluster.members": members}


class Builder:
    def __init__(self, root, rng):
        self.rng = rng
        self.sweeps = unpack(RECORDED, root / "sweeps")
        self.others = {name: unpack(FIXTURES / f"{name}.tar.zst", root / name) for name in ["cases", "clients", "neighbours"]}
        self.minutes = itertools.count()

    def pick(self, label, count=1):
        runs = [run for run in sorted(self.sweeps.glob(f"*[0-9]_{label}")) if manifest(run)["sweep"]["sweep"].endswith("follower")]
        return self.rng.sample(runs, count)

    def other(self, bundle, label):
        return [next(self.others[bundle].glob(f"*_{label}"))]

    def add(self, folder, label, sources, changes=None):
        """Adds recordings as if `recorder run LABEL` had just made them."""
        runs = []
        for source in sources:
            time = datetime.datetime(2027, 3, 1, tzinfo=datetime.timezone.utc) + datetime.timedelta(minutes=next(self.minutes))
            runs.append(shutil.copytree(source, folder / f"{time:%Y%m%d_%H%M%S}_{label}"))
            edit(runs[-1], {"sweep": None, "spec.label": label, "spec.seed": self.rng.getrandbits(32), **(changes or {})})
        return runs

    def join_sweep(self, runs, sweep):
        plan = json.loads(next(self.sweeps.glob("sweeps/*follower.json")).read_text())
        plan.update(id=sweep, name="study", started_unix_ns=int(sweep[:8]), runs=[])
        for number, run in enumerate(runs, 1):
            spec = manifest(run)["spec"]
            place = {"number": number, "repeat": 1, "role": {"baseline": "baseline", "null_mid": "control"}.get(spec["label"], "experiment")}
            edit(run, {"sweep": {"sweep": sweep, **place}})
            plan["runs"].append({**place, "spec": spec, "attempts": []})
        (runs[0].parent / "sweeps").mkdir(exist_ok=True)
        (runs[0].parent / "sweeps" / f"{sweep}.json").write_text(json.dumps(plan))

    def study(self, folder):
        """Adds runs for which every table and plot has rows. The first baseline is disturbed."""
        runs = self.add(folder, "baseline", self.pick("baseline", 2))
        edit(runs[0], {"interference": manifest(self.other("neighbours", "all-cpus-during")[0])["interference"]})
        delay = self.rng.choice(["delay5_mid", "delay20_mid", "delay50_mid"])
        for label, source, count in [("slow", delay, 2), ("lossy", "loss20_mid", 2), ("lasting", "delay1_full", 1), ("null_mid", "null_mid", 1)]:
            runs += self.add(folder, label, self.pick(source, count))
        runs += self.add(folder, "newer", self.pick(delay), {"cluster.etcd_version": "3.9.0"})
        for keys in [11, 12]:
            runs += self.add(folder, f"keys{keys}", self.pick("baseline"), {"spec.workload.keys": keys})
        for percent in [1, 2]:
            loss = {"spec.fault.effect": {"kind": "loss", "loss_percent": percent}}
            runs += self.add(folder, f"app{percent}", self.other("cases", "gateway"), loss)
        return runs

    def clutter(self, folder):
        """Adds copies, and unrelated runs with the study's labels. Renames one run."""
        originals = sorted(folder.glob("2*"))
        names = ["{}_old", "{} (copy)", "backup/{}", "keep"]
        for run, name in zip([originals[0], *self.rng.sample(originals, 3)], self.rng.sample(names, 4), strict=True):
            shutil.copytree(run, folder / name.format(run.name))
        renamed = self.rng.choice(originals)
        renamed.rename(folder / self.rng.choice(["{} (bad disk)", "{}_2", "+ {}"]).format(renamed.name))
        earlier = self.add(folder, "slow", self.other("clients", "kinds"))
        earlier += self.add(folder, "baseline", self.pick("baseline")) + self.add(folder, "lossy", self.pick("loss20_mid"))
        self.join_sweep(earlier, EARLIER_SWEEP)
        self.add(folder, "baseline", self.pick("baseline"), external("staging"))
        self.add(folder, "lossy", self.pick("loss20_mid", 2), external("staging"))
