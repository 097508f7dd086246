"""Compare a deployed declaration with a new one, either of which may have unknown or secret parts.

This is not the comparison with live values. CloudFormation and cdkd update a resource whenever the text of a
property changes, even if AWS treats the two values as equivalent.

A change from `30` to `60` is certain. A change from a masked secret to `abc` is only possible, because the
secret could be `abc`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from driftwarden.compare.lossy_text import restore_text
from driftwarden.core.model import ABSENT, Path
from driftwarden.core.unknown_values import UNKNOWN_PREFIX
from driftwarden.keep.next_values import NEW_VALUE
from driftwarden.secrets import MASK
from driftwarden.state.template.functions import to_text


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

    def iter_changes(self, old: Any, new: Any, path: Path = ()) -> Iterator[tuple[Path, bool]]:
        """Yield each path that may differ, with whether it certainly does. Paths include list indexes."""
        if isinstance(old, Mapping) and isinstance(new, Mapping):
            if self.has_lossy_text:
                restored_keys = restore_text(list(old), list(new))
                old = dict(zip(restored_keys, old.values(), strict=True))
            for key in {**old, **new}:
                yield from self.iter_changes(old.get(key, ABSENT), new.get(key, ABSENT), (*path, key))
        elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
            for index, old_element in enumerate(old):
                yield from self.iter_changes(old_element, new[index], (*path, index))
        elif _is_hidden(old) or _is_hidden(new):
            is_certain = old is ABSENT or new is ABSENT or NEW_VALUE in str(new)
            yield path, is_certain
        elif not self._is_equal(old, new):
            differs_only_in_lost_characters = self.has_lossy_text and restore_text(old, new) == new
            if not differs_only_in_lost_characters:
                yield path, True
            elif restore_text(old, self.original_texts) != new:
                yield path, False  # Nothing confirms that each `?` stood for the character that `new` has.

    def _is_equal(self, old: Any, new: Any) -> bool:
        if self.compares_text and all(isinstance(value, str | int | float) for value in (old, new)):
            return to_text(old) == to_text(new)
        return old == new or all(value is None or value is ABSENT for value in (old, new))


def _is_hidden(value: Any) -> bool:
    return isinstance(value, str) and (value == MASK or UNKNOWN_PREFIX in value)
