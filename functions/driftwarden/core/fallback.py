"""Keeps a bug in rating or formatting one value from stopping a whole report or alert."""

import logging
from collections.abc import Callable
from functools import wraps

from driftwarden.core.errors import summarize_error

log = logging.getLogger(__name__)


def fall_back_to[T, **P](fallback: Callable[..., T]) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Return a decorator that logs any error of a function, and calls `fallback` with the same arguments.

    Whoever edits a resource chooses its values, so no value may be able to hide the other findings. The
    fallback must not read the values, and its result should tell the reader what is missing.
    """

    def decorate(function: Callable[P, T]) -> Callable[P, T]:
        @wraps(function)
        def call(*args: P.args, **kwargs: P.kwargs) -> T:
            try:
                return function(*args, **kwargs)
            except Exception as error:
                log.warning("%s failed (%s). Report a bug.", function.__name__, summarize_error(error))
                return fallback(*args, **kwargs)

        return call

    return decorate
