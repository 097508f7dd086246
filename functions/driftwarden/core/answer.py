"""The answer to a question that a scan cannot always decide, such as whether a stack declares a value."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, Literal, NoReturn


@dataclass(frozen=True, slots=True)
class Answer:
    """Yes, no or unknown. It has no truth value, so each caller must say what unknown means to it.

    Attributes:
        reason: Why the answer is unknown, or optionally why it is no. It must contain no secret.
        awaits_deployment: Whether the answer is unknown because a deploy is running.
    """

    value: Literal["yes", "no", "unknown"]
    reason: str = ""
    awaits_deployment: bool = False

    @classmethod
    def no(cls, reason: str) -> Answer:
        """Return no, with a reason."""
        return cls("no", reason)

    @classmethod
    def unknown(cls, reason: str, *, awaits_deployment: bool = False) -> Answer:
        """Return an unknown answer with its reason."""
        return cls("unknown", reason, awaits_deployment)

    @property
    def is_yes(self) -> bool:
        return self.value == "yes"

    @property
    def is_no(self) -> bool:
        return self.value == "no"

    @property
    def is_unknown(self) -> bool:
        return self.value == "unknown"

    def __bool__(self) -> NoReturn:
        raise TypeError("An Answer has no truth value. Use is_yes, is_no or is_unknown.")


YES: Final = Answer("yes")
NO: Final = Answer("no")


def combine_any(answers: Iterable[Answer]) -> Answer:
    """Return yes at the first yes, or else an unknown answer, or else no.

    An answer that awaits a deploy is preferred, because it may still become yes.
    """
    result = NO
    for answer in answers:
        if answer.is_yes:
            return YES
        is_preferred = answer.awaits_deployment and not result.awaits_deployment
        if answer.is_unknown and (result.is_no or is_preferred):
            result = answer
    return result
