"""The changes that severity rules match. Each trigger describes the unsafe direction of a change."""

import math
import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.severity.values import (
    is_enabled,
    is_masked,
    is_narrower,
    is_public_range,
    is_unset,
    parse_number,
    to_text,
)

_PRODUCT_VERSION: Final = re.compile(r"(?P<product>\D*)(?P<version>\d.*)")
"""`python3.13`, or `8.0.35` without a product."""


@dataclass(frozen=True)
class Trigger:
    """A condition on a property's recorded and live value. A missing value is ABSENT.

    Attributes:
        description: Completes "the value ..." in the reference of rules.
        safest: Replaces a masked recorded value, so that masking cannot lower a severity.
        is_directed: Whether the opposite change is stricter.
        justification: Why a rule needs a trigger without a direction. See `undirected`.
    """

    description: str
    predicate: Callable[[Any, Any], bool]
    safest: Any = ABSENT
    is_directed: bool = True
    justification: str = ""

    def __call__(self, before: Any, after: Any) -> bool:
        if is_masked(before) and self.safest is not ABSENT:
            before = self.safest
        return self.predicate(before, after)

    def is_one_way(self, before: Any, after: Any) -> bool:
        """Return whether the trigger has a direction, and matches this change but not its opposite."""
        return self.is_directed and self(before, after) and not self(after, before)

    def __or__(self, other: Trigger) -> Trigger:
        return Trigger(
            f"{self.description}, or {other.description}",
            lambda before, after: self(before, after) or other(before, after),
            is_directed=self.is_directed and other.is_directed,
        )


def undirected(trigger: Trigger, justification: str) -> Trigger:
    """Declare that neither direction is known to be safe, as when one role replaces another."""
    return replace(trigger, is_directed=False, justification=justification)


def becomes(*values: str) -> Trigger:
    """Match a change to one of these values, ignoring case."""
    targets = {value.lower() for value in values}
    return Trigger(
        f"becomes {_join(values)}",
        lambda old, new: to_text(new).lower() in targets and to_text(old).lower() not in targets,
    )


def changes_from(*values: str) -> Trigger:
    """Match a change away from these values, ignoring case."""
    changes_to = becomes(*values)
    return Trigger(f"is no longer {_join(values)}", lambda old, new: changes_to(new, old), safest=values[0])


def gains_substring(word: str) -> Trigger:
    """Match if only the live value contains this lowercase substring."""
    return Trigger(
        f"newly contains `{word}`",
        lambda old, new: word in to_text(new).lower() and word not in to_text(old).lower(),
    )


def _join(values: tuple[str, ...]) -> str:
    return " or ".join(f"`{value}`" for value in values)


def _is_less(first: Any, second: Any) -> bool:
    low = parse_number(first)
    high = parse_number(second)
    return low is not None and high is not None and low < high


def _is_new_member(before: Any, after: Any) -> bool:
    """Match a new value, unless it is false, or is the old one narrowed or switched to HTTPS."""
    adds_tls = to_text(after).startswith("https") and to_text(after).replace("https", "http", 1) == before
    return not (is_unset(after) or after is False or adds_tls or is_narrower(before, after))


def _is_downgrade(before: Any, after: Any) -> bool:
    """Compare versions of the same product, such as `8.0.35` or `python3.13`."""
    old = _PRODUCT_VERSION.fullmatch(to_text(before))
    new = _PRODUCT_VERSION.fullmatch(to_text(after))
    if not old or not new or old["product"] != new["product"]:
        return is_masked(before)
    return _parse_version(new["version"]) < _parse_version(old["version"])


def _parse_version(text: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", text)]


is_changed = Trigger("changes", lambda old, new: True, is_directed=False)
is_replaced = Trigger("is replaced", lambda old, new: not (is_unset(old) or is_unset(new)), is_directed=False)
turns_off = Trigger("is turned off", lambda old, new: is_enabled(old) and not is_enabled(new), safest=True)
turns_on = Trigger("is turned on", lambda old, new: is_enabled(new) and not is_enabled(old))
becomes_set = Trigger("is set", lambda old, new: is_unset(old) and not is_unset(new))
becomes_unset = Trigger("is removed", lambda old, new: is_unset(new) and not is_unset(old))
is_added = Trigger("is added, even if empty", lambda old, new: old is ABSENT and new is not ABSENT)
is_removed = Trigger("is removed, even if empty", lambda old, new: new is ABSENT and old is not ABSENT)
# To replace a member of a set is to remove one and add another, so it is rated by its unsafe half.
gains_value = Trigger("is added or replaced", _is_new_member)
loses_value = Trigger("is removed or replaced", lambda old, new: not is_unset(old))
decreases = Trigger("decreases", lambda old, new: _is_less(new, old), safest=math.inf)
increases = Trigger("increases", _is_less, safest=-math.inf)
is_downgraded = Trigger("becomes an older version", _is_downgrade)
becomes_public_range = Trigger(
    "becomes a public address range", lambda old, new: is_public_range(new) and not is_public_range(old)
)
