"""Exceptions and warnings. Every exception is a :class:`LaggardError`."""

from __future__ import annotations

__all__ = [
    "AmbiguousLabelError",
    "ArgumentError",
    "BundleError",
    "FailedRunError",
    "FolderNotFoundError",
    "ForkedProcessError",
    "InternalError",
    "LaggardError",
    "LaggardWarning",
    "MissingDependencyError",
    "NewerFormatError",
    "NoRunsError",
    "OutputError",
    "PatternError",
    "UnfinishedRunError",
    "UnknownFieldError",
    "UnreadableRunError",
]


class LaggardError(Exception):
    """Base class of this package's exceptions."""


class FolderNotFoundError(LaggardError, FileNotFoundError):
    """There is no such results folder, run folder or bundle."""

    def __str__(self) -> str:
        # An OSError with a number shows that and not its message.
        return str(self.args[0]) if self.args else ""


class ForkedProcessError(LaggardError, RuntimeError):
    """The process was forked from one that had imported laggard, as multiprocessing does by default on some systems."""


class NoRunsError(LaggardError, LookupError):
    """No run matches, or none of those that match can be used."""


class AmbiguousLabelError(LaggardError, LookupError):
    """The label matches several runs, such as repeats of one experiment."""


class PatternError(LaggardError, ValueError):
    """A label pattern is invalid, so it can never match a run."""


class ArgumentError(LaggardError, ValueError):
    """An invalid argument."""


class UnknownFieldError(LaggardError, KeyError):
    """A filter names a field that is in no run's manifest.json."""

    def __str__(self) -> str:
        # A KeyError shows its message quoted, as if it were a key.
        return str(self.args[0]) if self.args else ""


class UnfinishedRunError(LaggardError):
    """The run is still being recorded, or its recorder was killed."""


class FailedRunError(LaggardError):
    """The run failed, so its recording may be unreliable."""


class NewerFormatError(LaggardError):
    """The run was written by a newer Laggard."""


class UnreadableRunError(LaggardError, OSError):
    """A file of the run is missing or damaged."""


class BundleError(LaggardError, OSError):
    """The file is not a bundle, or is incomplete."""


class OutputError(LaggardError, OSError):
    """A result cannot be written."""


class MissingDependencyError(LaggardError, ImportError):
    """An optional dependency is not installed."""


class InternalError(LaggardError, RuntimeError):
    """A bug in laggard."""


class LaggardWarning(UserWarning):
    """A result needs care: for example, a run was disturbed, is missing or was skipped."""
