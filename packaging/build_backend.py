"""The build backend (PEP 517) of the top folder: maturin's wheel of the module, with both programs added.

maturin builds either a module or programs, and from one crate only.
`pip install --config-settings profile=dev .` reuses the unoptimised build of `make demo`.
"""

from __future__ import annotations

import json
import os
import platform
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

PYTHON_MIN = (3, 15)
PROTOC_HINT = "install it (Debian, Ubuntu: apt install protobuf-compiler libprotobuf-dev)"


class UnsupportedOperation(Exception):
    """PEP 517's way to say that there is no source distribution."""


def run(*command: str | Path) -> str:
    finished = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    if finished.returncode != 0:
        sys.exit(f"error: {command[0]} failed, see above")
    return finished.stdout


def check_tools() -> None:
    if sys.version_info < PYTHON_MIN:
        sys.exit(
            f"error: Laggard needs Python {'.'.join(map(str, PYTHON_MIN))} or later, but this is {platform.python_version()}; "
            "use the pip of a newer one, as in: python3.15 -m pip install ."
        )
    if sys.platform != "linux":
        sys.exit("error: recorder needs Linux (on a Mac: `make container`); `pip install ./pybindings` installs only the module")
    for tool, hint in [("cargo", "install Rust from https://rustup.rs"), (os.environ.get("PROTOC", "protoc"), PROTOC_HINT)]:
        if shutil.which(tool) is None:
            sys.exit(f"error: building Laggard needs {tool}; {hint}")


def build_programs(profile: str) -> list[str]:
    messages = run("cargo", "build", "--workspace", "--bins", "--profile", profile, "--message-format=json-render-diagnostics")
    return [path for line in messages.splitlines() if (path := json.loads(line).get("executable"))]


def build_wheel(wheel_directory: str, config_settings: dict[str, str] | None = None, metadata_directory: str | None = None) -> str:
    check_tools()
    profile = (config_settings or {}).get("profile", "release")
    programs = build_programs(profile)
    with tempfile.TemporaryDirectory() as folder:
        work = Path(folder)
        run("maturin", "build", "--manifest-path=pybindings/Cargo.toml", "--compatibility=linux", "--profile", profile, "--out", work)
        (wheel,) = work.glob("*.whl")
        run(sys.executable, "-m", "wheel", "unpack", "--dest", work / "unpacked", wheel)
        (tree,) = (work / "unpacked").iterdir()
        run("install", "-D", "--strip", "--target-directory", tree / f"{tree.name}.data/scripts", *programs)
        run(sys.executable, "-m", "wheel", "pack", "--dest-dir", wheel_directory, tree)
        return wheel.name


def build_sdist(sdist_directory: str, config_settings: dict[str, str] | None = None) -> str:
    raise UnsupportedOperation("Laggard has no source distribution; build a wheel from the repository")
