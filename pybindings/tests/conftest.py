"""What tests share: recorded sweeps, made-up large runs, and the programs to compare with."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import sysconfig
from pathlib import Path

import pyarrow
import pytest

import laggard

WORKSPACE = Path(__file__).resolve().parents[2]
FIXTURES = WORKSPACE / "tests" / "fixtures"
RECORDED = FIXTURES / "sweeps" / "recorded.tar.zst"

# Concurrent tests disturb each other, and sweeps must not repeat their runs for that.
os.environ["LAGGARD_KEEP_DISTURBED"] = "1"


def unpack(bundle: Path, folder: Path) -> Path:
    """Unpacks a bundle, and returns the folder with its runs."""
    folder.mkdir(parents=True, exist_ok=True)
    with pyarrow.input_stream(bundle, compression="zstd") as stream:
        subprocess.run(["tar", "x", "-C", folder], input=stream.read(), check=True)
    return next(folder.rglob("manifest.json")).parents[1]


def run_notebook(name: str, results: Path) -> None:
    """Runs the cells of a notebook after changing its one path, as a user does."""
    cells = json.loads((WORKSPACE / "notebooks" / name).read_text("utf-8"))["cells"]
    code = "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")
    before, after = re.split(r'"[\w./]+\.tar\.zst"', code)
    subprocess.run([sys.executable, "-c", before + repr(str(results)) + after], env={**os.environ, "MPLBACKEND": "Agg"}, check=True)


def program(name: str) -> Path:
    """A built program of this workspace."""
    target = Path(os.environ.get("CARGO_TARGET_DIR") or WORKSPACE / "target")
    path = target / "debug" / (name + sysconfig.get_config_var("EXE"))
    if not path.exists():
        pytest.fail(f"{path} is not there: build it with `cargo build --workspace --bins --examples`")
    return path


@pytest.fixture(scope="session")
def recorder() -> Path:
    return program("recorder")


@pytest.fixture(scope="session")
def analyzer() -> Path:
    return program("analyze")


@pytest.fixture(scope="session")
def analyze(analyzer: Path):
    """Runs `analyze` with arguments and gives its standard output."""

    def run(*arguments: object) -> str:
        command = [str(analyzer), *(str(argument) for argument in arguments)]
        ran = subprocess.run(command, capture_output=True, text=True)
        # 4 and 5 are what gates and checks found.
        assert ran.returncode in (0, 4, 5), ran.stderr
        return ran.stdout

    return run


@pytest.fixture(scope="session")
def runs() -> laggard.Runs:
    """Three recorded sweeps, in their bundle."""
    return laggard.open(RECORDED)


@pytest.fixture(scope="session")
def generate():
    """Makes made-up runs in a folder, with the options of `generate-runs`."""

    def make(folder: Path, *options: str) -> None:
        subprocess.run([str(program("examples/generate-runs")), "--dir", str(folder), *options], check=True, capture_output=True)

    return make


@pytest.fixture(scope="session")
def generated(generate, tmp_path_factory: pytest.TempPathFactory):
    """Makes made-up runs: how many, and of how many rows."""
    made: dict[tuple[int, int], Path] = {}

    def make(count: int, rows: int) -> Path:
        if (count, rows) not in made:
            folder = tmp_path_factory.mktemp(f"generated_{count}_{rows}")
            generate(folder, "--runs", str(count), "--rows", str(rows))
            made[count, rows] = folder
        return made[count, rows]

    return make
