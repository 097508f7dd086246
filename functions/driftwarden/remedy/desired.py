"""Compute a resource's properties after a revert by merging drifted baseline values into the live ones.

Equivalent values keep their live representation. Makes no AWS requests.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from dataclasses import field
from typing import Any, Final

from driftwarden.compare import Context
from driftwarden.compare.canonical.document import parsed
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.canonical.tags import SPELLINGS
from driftwarden.compare.differ import Differ
from driftwarden.compare.rules import Place
from driftwarden.compare.siblings import unexplained
from driftwarden.compare.template import known
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, UNKNOWN, Path, Properties, Record, SecretText
from driftwarden.remedy.scope import limit_to_paths
from driftwarden.resources.comparing import Keyed
from driftwarden.resources.tagging import authored_by_aws, is_tag_property
from driftwarden.secrets import MASK, Bound
from driftwarden.secrets.bind import in_the_clear
from driftwarden.secrets.placeholders import Placeholder, withheld
from driftwarden.wording.paths import dotted

_IDENTITIES: Final = ("Key", "Name", "Id", "IndexName", "Sid", "key", "name", "id", "TagKey")


@dataclass(slots=True, kw_only=True)
class Desired:
    """All properties of a resource as they should be after a revert.

    Attributes:
        values: The properties, including resolved secrets.
        drifted: Names of the top-level properties to write.
        preserved: Tag keys written by AWS services.
        left_alone: Live-only values that are kept because there is no observed baseline.
        kept: Paths that keep their live value because the baseline value is masked or unresolved.
        unrecoverable: Masked or unresolved paths that have no live value either.
        refused: Reason, by top-level name, for each property whose write would lose or corrupt a secret.
    """

    values: dict[str, Any] = field(default_factory=dict, repr=False)
    drifted: frozenset[str] = frozenset()
    preserved: list[str] = field(default_factory=list)
    left_alone: list[str] = field(default_factory=list)
    kept: list[Path] = field(default_factory=list)
    lost: list[Path] = field(default_factory=list)
    refused: dict[str, str] = field(default_factory=dict)


def masks_unknown(value: Any) -> Any:
    """Return a copy of a baseline value with each `***` replaced by UNKNOWN."""
    if value == MASK and isinstance(value, str):
        return UNKNOWN
    if isinstance(value, Mapping):
        return {key: masks_unknown(item) for key, item in value.items()}
    return [masks_unknown(item) for item in value] if isinstance(value, list | tuple) else value


def desired_of(
    record: Record,
    bound: Bound,
    live: Properties,
    context: Context,
    paths: Collection[Path],
    ignored: frozenset[Path] = frozenset(),
    *,
    strict: bool = False,
) -> Desired:
    """Build the desired properties. Only `paths` are reverted; `ignored` paths keep their live value.

    With `strict`, live-only list elements are dropped even if there is no observed baseline.
    """
    overlay = _Overlay(record, bound, context, ignored, strict=strict)
    desired = overlay.desired
    desired.values = dict(live)
    alternates = overlay.differ.root.rules.alternates
    keys = dict.fromkeys(str(path[0]) for path in paths)
    for key in keys:
        state = overlay.wanted(key, bound)
        found = live.get(key, live.get(alternates.get(key, ""), ABSENT))
        held = parsed(found) if isinstance(state, Mapping | list) else found
        laid = overlay.lay(overlay.differ.root.member(key), state, held, (key,))
        laid = limit_to_paths(held, laid, (key,), paths)
        value = found if laid is held else _as_recorded(record.baseline.get(key, ABSENT), laid)
        reason = bound.unwritable.get(key) or _why_not(key, value, found, desired.lost)
        if reason:
            desired.refused[key] = reason
        elif value is ABSENT:
            desired.values.pop(key, None)
        else:
            desired.values[key] = value
    desired.drifted = frozenset(
        key for key in keys if desired.values.get(key, ABSENT) != live.get(key, ABSENT)
    )
    return desired


def _as_recorded(raw: Any, value: Any) -> Any:
    """Serialize a document to JSON if the baseline stores it as a string."""
    if not isinstance(raw, str) or not isinstance(value, Mapping | list):
        return value
    return SecretText(json.dumps(in_the_clear(value), ensure_ascii=False, separators=(",", ":")))


def _why_not(key: str, value: Any, live: Any, lost: Iterable[Path]) -> str:
    """Return why a desired value must not be written, or ""."""
    gone = [dotted(path) for path in lost if path[0] == key]
    if gone:
        return (
            f"{', '.join(gone)} is recorded only as a mask or an unresolvable reference, and has no live "
            "value to keep; deploy the stack (if the value comes from a custom resource, force that "
            "resource to update first)"
        )
    found = withheld(in_the_clear(value), live)
    return said_of(key, found) if found else ""


def said_of(key: str, found: Placeholder) -> str:
    """Explain why a property that contains a placeholder is not written, without quoting its value."""
    place = dotted(found.path)
    where = f"{key} (at {place})" if place else key
    return f"{where} would be written with {found.kind} in it instead of the value; deploy the stack"


class _Overlay:
    """Merges a baseline into live properties. `path` arguments are paths in the baseline."""

    def __init__(
        self, record: Record, bound: Bound, context: Context, ignored: frozenset[Path], *, strict: bool
    ) -> None:
        self.desired = Desired()
        self.differ = Differ.of(record, masks_unknown(bound.values), context)
        self._record = record
        self._context = context
        self._ignored = ignored
        self._observed = record.observed is not None
        self._strict = strict

    def wanted(self, key: str, bound: Bound) -> Any:
        """Return a property's baseline value, falling back to the template if it was not captured."""
        captured = key in bound.values
        self._observed = self._record.observed is not None and captured
        if captured or key not in self._record.properties:
            return bound.values.get(key, ABSENT)
        return known(self._record.properties[key])

    def lay(self, place: Place, state: Any, aws: Any, path: Path, *, narrow: bool = True) -> Any:
        """Return the desired value. `keep_extra` keeps live-only keys if there is no observed baseline."""
        if place.path in self._ignored:
            return aws
        if state is UNKNOWN or (isinstance(state, str) and state == MASK):
            return self._unknown(aws, path)
        if aws is not ABSENT and self.differ.same(place, masks_unknown(state), aws):
            return aws
        if isinstance(state, Mapping):
            return self._map(place, state, aws, path, narrow=narrow)
        if isinstance(state, list):
            laid = self._list(place, state, aws, path)
            # A list that differs only in the order of preserved elements needs no write. A list that is
            # missing in AWS is always written, even if it is empty.
            ordered = aws is not ABSENT and self.differ.same(place, masks_unknown(laid), aws)
            return aws if ordered else laid
        return _typed(place, state) if isinstance(state, str) else state

    def _unknown(self, aws: Any, path: Path) -> Any:
        (self.desired.lost if aws is ABSENT else self.desired.kept).append(path)
        return aws

    def _map(
        self, place: Place, state: Mapping[str, Any], aws: Any, path: Path, *, narrow: bool
    ) -> dict[str, Any]:
        theirs = aws if isinstance(aws, Mapping) else {}
        wanted: dict[str, Any] = {}
        for key, value in state.items():
            name = key if key in theirs else place.spelled(key)
            found = theirs.get(name, ABSENT)
            item = self.lay(place.member(name), value, found, (*path, key), narrow=narrow)
            if item is not ABSENT:
                wanted[name] = item
        tags = _holds_service_tags(place)
        for name, value in theirs.items():
            if name in wanted or name in state:
                continue
            if tags and authored_by_aws(name):
                self.desired.preserved.append(name)
            elif self._only_live_stays(place, state, narrow=narrow):
                self.desired.left_alone.append(dotted((*place.path, name)))
            elif not self.differ.same(place.member(name), ABSENT, value):
                declared = self._as_declared(place.member(name), value, (*path, name))
                if declared is not ABSENT:
                    wanted[name] = declared
                continue
            wanted[name] = value
        return wanted

    def _as_declared(self, place: Place, aws: Any, path: Path) -> Any:
        """Use the template's value for a field that was not captured. Return ABSENT if there is none."""
        declared = self.differ.template.at(place) if self._observed else ABSENT
        if declared is ABSENT:
            return ABSENT
        around, self.differ, self._observed = self.differ, self.differ.by_template, False
        laid = self.lay(place, known(declared), aws, path)
        self.differ, self._observed = around, True
        return laid

    def _only_live_stays(self, place: Place, state: Any, *, narrow: bool) -> bool:
        """Without an observed baseline, AWS may have added an extra key, except in a document."""
        return narrow and not self._observed and not place.literal and not is_policy(state)

    def _list(self, place: Place, state: list[Any], aws: Any, path: Path) -> list[Any]:
        theirs = aws if isinstance(aws, list) else []
        wanted = []
        around = self.differ
        for index, value in enumerate(state):
            self.differ = around.of_element(place, index, masks_unknown(value))
            partner = self._partner(place, value, index, state, theirs)
            item = self.lay(place.element, value, partner, (*path, index), narrow=False)
            if item is not ABSENT:
                wanted.append(item)
        self.differ = around
        return [*wanted, *self._only_live(place, state, theirs)]

    def _partner(self, place: Place, value: Any, index: int, state: list[Any], theirs: list[Any]) -> Any:
        """Return the live element that corresponds to a baseline element, or ABSENT."""
        rule = place.rule
        members = rule.members if isinstance(rule, Keyed) else ()
        for name in (*members, *_IDENTITIES):
            if isinstance(value, Mapping) and isinstance(value.get(name), str):
                return next(
                    (e for e in theirs if isinstance(e, Mapping) and e.get(name) == value[name]), ABSENT
                )
        same = next((e for e in theirs if self.differ.same(place.element, masks_unknown(value), e)), ABSENT)
        if same is not ABSENT or len(state) != len(theirs):
            return same
        return theirs[index]

    def _only_live(self, place: Place, state: list[Any], theirs: list[Any]) -> list[Any]:
        """Return the extra live elements added by siblings, by AWS services, or by an unknown author."""
        rest = unexplained(self._record, self._context, place, state, theirs, self.differ.covers)
        kept = [item for item in theirs if not any(item is other for other in rest)]
        spelling = _spelling(state, theirs)
        if spelling is None:
            return kept
        known = {item.get(spelling) for item in state}
        tags, untold = _holds_service_tags(place), not (self._observed or self._strict)
        for item in rest:
            key = item[spelling]
            if key in known:
                continue
            if tags and authored_by_aws(key):
                self.desired.preserved.append(key)
                kept.append(item)
            elif untold:
                self.desired.left_alone.append(f"{dotted(place.path)}[{key}]")
                kept.append(item)
        return kept


def _typed(place: Place, text: str) -> Any:
    """Convert to the schema's number or boolean type. Dynamic references always resolve to strings."""
    kinds = set(place.shape.kinds)
    if place.free or not kinds or kinds & {"string", "object", "array"}:
        return text
    plain = "".join(text)
    if kinds == {"boolean"}:
        return {"true": True, "false": False}.get(plain.lower(), text)
    number = float if "number" in kinds else int
    try:
        return number(plain) if not plain.lstrip("-").isdigit() else int(plain)
    except ValueError:
        return text


def _holds_service_tags(place: Place) -> bool:
    """Service tags are preserved at the top level only. Nested tags are reverted in full."""
    return len(place.path) == 1 and is_tag_property(place.name)


def _spelling(state: list[Any], theirs: list[Any]) -> str | None:
    """Return the key field of a key-value list, or None for other lists."""
    for key, value in SPELLINGS:
        if theirs and all(isinstance(item, Mapping) and key in item for item in (*state, *theirs)):
            return key if all(value in item for item in theirs) else None
    return None
