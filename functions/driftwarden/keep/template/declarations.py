"""Compare a deployed declaration with a new one, either of which may have unknown or secret parts.

This is not the comparison with live values. CloudFormation and cdkd update a resource whenever the text of a
property changes, even if AWS treats the two values as equivalent.

A change from `30` to `60` is certain. A change from a masked secret to `abc` is only possible, because the
secret could be `abc`.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from driftwarden.compare.declared.lossy_text import restore_text
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.core.property_paths import iter_leaves
from driftwarden.core.unknown_values import UNKNOWN_PREFIX
from driftwarden.keep.template.next_values import NEW_VALUE
from driftwarden.secrets.text.references import MASK
from driftwarden.state.template.functions import to_text


class PossibleChange(NamedTuple):
    """A path, with list indexes, at which two declarations may differ."""

    path: PropertyPath
    is_certain: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class DeclarationComparer:
    """Finds where two declarations differ.

    Attributes:
        compares_text: Whether `30` equals `"30"`. It does in CloudFormation, but not in cdkd.
        has_lossy_text: Whether the old declaration may have `caf?` for `café`, as CloudFormation returns it.
            A change from `caf?` to `café` is then only possible, not certain.
        original_texts: A value with strings that are known to be deployed. If it has `café`, that possible
            change is no change.
    """

    compares_text: bool
    has_lossy_text: bool
    original_texts: Any = field(default_factory=dict)

    def certainly_differ(self, old: Any, new: Any) -> bool:
        """Return whether at least one change is certain."""
        return any(change.is_certain for change in self.iter_changes(old, new))

    def iter_changes(self, old: Any, new: Any, path: PropertyPath = ()) -> Iterator[PossibleChange]:
        """Yield each path that may differ."""
        if isinstance(old, Mapping) and isinstance(new, Mapping):
            if self.has_lossy_text:
                restored_keys = restore_text(list(old), list(new))
                old = dict(zip(restored_keys, old.values(), strict=True))
            for key in {**old, **new}:
                yield from self.iter_changes(old.get(key, ABSENT), new.get(key, ABSENT), (*path, key))
        elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
            for index, old_element in enumerate(old):
                yield from self.iter_changes(old_element, new[index], (*path, index))
        elif _is_masked_or_unknown(old) or _is_masked_or_unknown(new):
            is_certain = old is ABSENT or new is ABSENT or NEW_VALUE in str(new)
            yield PossibleChange(path, is_certain)
        elif not self._is_equal(old, new):
            differs_only_in_lost_characters = self.has_lossy_text and restore_text(old, new) == new
            if not differs_only_in_lost_characters:
                yield PossibleChange(path, is_certain=True)
            elif restore_text(old, self.original_texts) != new:
                # Nothing confirms that each `?` stood for the character that `new` has.
                yield PossibleChange(path, is_certain=False)

    def _is_equal(self, old: Any, new: Any) -> bool:
        if self.compares_text and all(isinstance(value, str | int | float) for value in (old, new)):
            return to_text(old) == to_text(new)
        return old == new or all(value is None or value is ABSENT for value in (old, new))


def list_changed_leaves(old: Any, new: Any) -> list[PropertyPath]:
    """Return the paths, with list indexes, of the innermost values that differ or that one side lacks."""
    on_one_side = set(iter_leaves(old)) ^ set(iter_leaves(new))
    return sorted({path for path, _ in on_one_side}, key=str)


def _is_masked_or_unknown(value: Any) -> bool:
    return isinstance(value, str) and (value == MASK or UNKNOWN_PREFIX in value)
