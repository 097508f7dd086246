"""Steps that several checks need, such as the installation. Each runs at most once."""

import traceback
from collections.abc import Callable
from functools import wraps
from typing import Any, Protocol, TypeVar, cast

from driftwarden.core.errors import DriftwardenError
from driftwarden.storage.s3 import AWS_ERRORS


class StepRunner(Protocol):
    """Keeps the value or the StepFailed of each step that has run, by its subject."""

    steps: dict[str, Any]


T = TypeVar("T")
RunT = TypeVar("RunT", bound=StepRunner)


class StepFailed(DriftwardenError):
    """A step that a check needs has failed."""


def step(subject: str) -> Callable[[Callable[[RunT], T]], Callable[[RunT], T]]:
    """Make a method run once. If it fails, this and every later call raise StepFailed about the subject."""

    def decorate(method: Callable[[RunT], T]) -> Callable[[RunT], T]:
        @wraps(method)
        def run_once(run: RunT) -> T:
            if subject not in run.steps:
                try:
                    run.steps[subject] = method(run)
                except StepFailed:
                    raise
                except Exception as error:
                    run.steps[subject] = StepFailed(f"{subject} failed: {describe_error(error)}")
                    run.steps[subject].__cause__ = error
            if isinstance(run.steps[subject], StepFailed):
                raise run.steps[subject]
            return cast("T", run.steps[subject])

        return run_once

    return decorate


def describe_error(error: Exception) -> str:
    """Return the message of an expected error. Any other is a bug, whose location helps."""
    if isinstance(error, (DriftwardenError, *AWS_ERRORS)):
        return str(error)
    frame = traceback.extract_tb(error.__traceback__)[-1]
    return f"{error!r} in {frame.filename}, line {frame.lineno}."
