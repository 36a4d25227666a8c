"""Imports the libraries that only some methods need."""

from __future__ import annotations

import importlib
from typing import Any

from laggard.errors import MissingDependencyError


def require(module: str, method: str) -> Any:
    """Returns the module, or raises an error that says how to install it."""
    try:
        return importlib.import_module(module)
    except ImportError as missing:
        package = module.partition(".")[0]
        raise MissingDependencyError(f"{method}() needs {package}\nhint: run `pip install {package}`") from missing
