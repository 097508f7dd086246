"""Steps that several checks need, such as the installation. Each runs at most once."""

import traceback
from collections.abc import Callable
from functools import wraps
from typing import Any, Concatenate, Protocol, cast

from driftwarden.core.errors import DriftwardenError
from driftwarden.storage.s3 import AWS_ERRORS


class StepRunner(Protocol):
    """Keeps the value or the StepFailed of each step that has run, by its subject and arguments."""

    steps: dict[object, Any]


class StepFailed(DriftwardenError):
    """A step that a check needs has failed."""


def step[**P, T, RunT: StepRunner](
    subject: str,
) -> Callable[[Callable[Concatenate[RunT, P], T]], Callable[Concatenate[RunT, P], T]]:
    """Make a method run once for the same arguments. If it fails, each such call raises StepFailed."""

    def decorate(method: Callable[Concatenate[RunT, P], T]) -> Callable[Concatenate[RunT, P], T]:
        @wraps(method)
        def run_once(run: RunT, /, *args: P.args, **kwargs: P.kwargs) -> T:
            key = (subject, *args, *kwargs.values())
            if key not in run.steps:
                try:
                    run.steps[key] = method(run, *args, **kwargs)
                except StepFailed:
                    raise
                except Exception as error:
                    run.steps[key] = StepFailed(f"{subject} failed: {describe_error(error)}")
                    run.steps[key].__cause__ = error
            if isinstance(run.steps[key], StepFailed):
                raise run.steps[key]
            return cast("T", run.steps[key])

        return run_once

    return decorate


def describe_error(error: Exception) -> str:
    """Return the message of an expected error. Any other is a bug, whose location helps."""
    if isinstance(error, (DriftwardenError, *AWS_ERRORS)):
        return str(error)
    frame = traceback.extract_tb(error.__traceback__)[-1]
    return f"{error!r} in {frame.filename}, line {frame.lineno}."
