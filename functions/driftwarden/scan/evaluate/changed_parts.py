"""Find the parts of a finding that changed, for the rules whose path leads into its value.

For example, a policy's statements are one finding. A rule for one of them hides it if no other changed.

The real values decide which parts changed, because two masks can hide different secrets. Rules see only the
redacted name and value of a part.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import matches_segment
from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.model import ABSENT
from driftwarden.core.unknown_values import to_plain_masks
from driftwarden.properties.rules.elements import unwrap_pair
from driftwarden.secrets.output.findings import strip_fingerprints
from driftwarden.secrets.text.references import MASK


@dataclass(frozen=True, slots=True)
class ChangedPart:
    """A finding's value, or a field or list element in it, that is not as expected. Contains no secrets.

    Attributes:
        name: The field's key or the element's name. Empty if it has none.
        position: The element's index in the live list.
        live: The live value, or ABSENT.
        parts: The changed parts inside it. Empty for a scalar, a masked value, or a change of order.
    """

    name: str
    position: int | None
    live: Any
    parts: tuple[ChangedPart, ...]

    def matches(self, segment: str | int) -> bool:
        """Return whether a segment of a rule's path selects this part."""
        return segment == self.position or matches_segment(segment, to_plain_masks(self.name))


@dataclass(frozen=True, slots=True)
class _Value:
    """One side of a part. `key` is its real name, and `name` the redacted one."""

    real: Any = field(repr=False)
    redacted: Any
    key: str | None = field(default=None, repr=False)
    name: str = ""
    position: int | None = None


_MISSING: Final = _Value(ABSENT, ABSENT)


def find_changed_parts(difference: Difference, finding: Finding) -> tuple[ChangedPart, ...]:
    """Return the changed fields or elements of a difference. `finding` is its redaction."""
    if difference.hides_values:
        return ()
    expected = _Value(difference.expected, strip_fingerprints(finding.expected))
    live = _Value(difference.live, strip_fingerprints(finding.live))
    return _compare(expected, live).parts


def _compare(expected: _Value, live: _Value) -> ChangedPart:
    before = _split(expected)
    after = _split(live)
    parts: tuple[ChangedPart, ...] = ()
    if before is not None and after is not None:
        parts = tuple(_compare(old, new) for old, new in _pair_changed(before, after))
    return ChangedPart(live.name or expected.name, live.position, live.redacted, parts)


def _split(value: _Value) -> list[_Value] | None:
    """Return the fields or elements of a value, or None if the finding shows none."""
    real = value.real
    redacted = value.redacted
    if real is ABSENT:
        return []
    if isinstance(real, list) and isinstance(redacted, list) and len(real) == len(redacted):
        return [
            _Value(item, shown, get_element_name(item), get_element_name(shown) or "", position)
            for position, (item, shown) in enumerate(zip(real, redacted, strict=True))
        ]
    if isinstance(real, Mapping) and isinstance(redacted, Mapping):
        return [_get_field(real, redacted, key) for key in real]
    if unwrap_pair(real) is not real:
        # A finding shows a tag as its value alone, but a rule can name `Tags.team.Value`.
        return [_Value(item, redacted, key, key) for key, item in real.items()]
    return None


def _get_field(real: Mapping[str, Any], redacted: Mapping[str, Any], key: str) -> _Value:
    if key in redacted:
        return _Value(real[key], redacted[key], key, key)
    # Redaction changed the key, so the key itself is a secret.
    return _Value(real[key], MASK, key, MASK)


def _pair_changed(expected: list[_Value], live: list[_Value]) -> Iterator[tuple[_Value, _Value]]:
    """Pair the values that differ by their keys. Elements without a name are paired in order."""
    remaining = list(expected)
    changed = []
    for new in live:
        same = next((old for old in remaining if old.key == new.key and old.real == new.real), None)
        if same:
            remaining.remove(same)
        else:
            changed.append(new)

    for new in changed:
        previous = next((old for old in remaining if old.key == new.key), None)
        if previous:
            remaining.remove(previous)
        yield previous or _MISSING, new
    for old in remaining:
        yield old, _MISSING
