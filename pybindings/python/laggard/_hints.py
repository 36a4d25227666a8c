"""Adds a next step to Python's errors about unknown arguments and attributes."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable
from typing import ParamSpec, TypeVar

from laggard import _core

_Parameters = ParamSpec("_Parameters")
_Result = TypeVar("_Result")
_Class = TypeVar("_Class", bound=type)

_OPEN_ARGUMENTS = ["pattern", "sweep", "include_failed", "of"]


def explain_arguments(function: Callable[_Parameters, _Result]) -> Callable[_Parameters, _Result]:
    """Makes the error for an unknown keyword say what to use instead. The wrapper counts in a warning's ``stacklevel``."""
    known = [name for name in inspect.signature(function).parameters if name != "self"]

    @functools.wraps(function)
    def checked(*args: _Parameters.args, **kwargs: _Parameters.kwargs) -> _Result:
        for name, value in kwargs.items():
            if name not in known:
                hint = _argument_hint(name, value, known)
                raise TypeError(f"{function.__name__}() got an unexpected keyword argument {name!r}\nhint: {hint}")
        return function(*args, **kwargs)

    return checked


def explain_method_arguments(cls: _Class) -> _Class:
    """Applies :func:`explain_arguments` to all public methods."""
    for name, method in inspect.getmembers(cls, inspect.isfunction):
        if not name.startswith("_"):
            setattr(cls, name, explain_arguments(method))
    return cls


def _argument_hint(name: str, value: object, known: list[str]) -> str:
    if meant := _core.suggest(name, known):
        return f"use {meant}="
    if meant := _core.suggest(name, _OPEN_ARGUMENTS):
        return f"select runs when you open them: laggard.open(path, {meant}={value!r})"
    if _core.suggest(name, ["--output", "--format"]):
        return "save a plot with .save(path), and a table with .to_pandas().to_csv(path)"
    return f"its arguments are {', '.join(known)}" if known else "it takes no arguments"


def unknown_attribute(owner: str, name: str, known: list[str], advice: str) -> AttributeError:
    """The error for a missing attribute, with the public one that was probably meant, or else the advice."""
    meant = _core.suggest(name, [other for other in known if not other.startswith("_")])
    return AttributeError(f"{owner} has no attribute {name!r}\nhint: {f'use {meant}' if meant else advice}")
