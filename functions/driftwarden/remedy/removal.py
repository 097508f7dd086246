"""Plan the removal of undeclared values. Makes no AWS requests.

A value that is missing from the baseline may still be needed, so removals are a separate part of the plan and
require explicit approval.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import field, replace
from typing import Any, Final

from driftwarden.choice import Choice
from driftwarden.compare import compare
from driftwarden.compare.canonical.document import parsed
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.rules import Place, root
from driftwarden.errors import noted
from driftwarden.examine import Examination, Examiner
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, Change, Finding, Outcome, Path, Properties, Record
from driftwarden.remedy.desired import Desired, desired_of
from driftwarden.remedy.digest import live_digest
from driftwarden.remedy.obstacles import losses, obstacles, risks
from driftwarden.remedy.scope import is_within, mask_path
from driftwarden.remedy.steps import PlannedRemoval, RemovableResource
from driftwarden.remedy.update import is_unset, operations_of
from driftwarden.resources.registry import reader_of
from driftwarden.resources.spec import Prop, Tags, Write
from driftwarden.resources.tagging import authored_by_aws, is_tag_property
from driftwarden.secrets import Bound, conceal
from driftwarden.secrets.stencil import at
from driftwarden.wording.paths import dotted
from driftwarden.wording.plain_json import plain

log = logging.getLogger(__name__)

_DELIVERY: Final = ("AWSLogDelivery", "AWSCloudTrail", "AWSConfigBucket", "AWSConsole-")
"""Sid prefixes of the statements that log delivery, CloudTrail, Config and the console add to policies.

Source: the CloudWatch Logs, CloudTrail and Config user guides.
"""

_TAKING: Final = ("Delete", "Detach", "Disassociate", "Remove", "Revoke")


@dataclass(frozen=True, slots=True, kw_only=True)
class Removing:
    """A planned removal with its unredacted edits. Never stored."""

    removal: RemovableResource
    ways: Mapping[Path, _Way] = field(repr=False)

    def chosen(self, consent: Choice) -> tuple[Path, ...]:
        """Return the removable paths that `selector` covers."""
        name = self.removal.logical_id
        return tuple(item.at for item in self.removal.removable if consent.covers(name, item.at))

    def applied(self, desired: Desired, paths: Iterable[Path]) -> Desired:
        """Return a copy of `desired` without the undeclared values at `paths`."""
        values = dict(desired.values)
        tops = set()
        for path in paths:
            self.ways[path].apply(values)
            tops.add(str(path[0]))
        return replace(desired, values=values, drifted=desired.drifted | tops)


def removing_of(examination: Examination, examiner: Examiner, finding: Finding) -> Removing | None:
    """Plan the removals for one resource. Return None if it has no undeclared values or they are ignored."""
    record, bound, live = examination.record, examination.bound, examination.live
    known = finding.outcome not in (Outcome.DELETED, Outcome.SKIPPED, Outcome.NOT_SUPPORTED)
    if bound is None or live is None or not known or examiner.undeclared == "ignore":
        return None
    try:
        return _Remover(record, bound, live, examiner, finding).removing()
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        # One malformed value must not block the revert of other resources.
        noted(log, f"planning removals of {record.logical_id} ({record.resource_type}) failed", error)
        return None


@dataclass(frozen=True, slots=True)
class _Way:
    """Removes elements from a list or map, or any other value entirely."""

    path: Path
    gone: Any
    instead: Any = ABSENT

    def apply(self, values: dict[str, Any]) -> None:
        top = str(self.path[0])
        left = self._without(values.get(top, ABSENT), self.path[1:])
        if left is ABSENT:
            values.pop(top, None)
        else:
            values[top] = left

    def _without(self, value: Any, path: Path) -> Any:
        if path:
            if not isinstance(value, Mapping):
                return value
            left = {**value, path[0]: self._without(value.get(path[0], ABSENT), path[1:])}
            return {key: item for key, item in left.items() if item is not ABSENT}
        rest = _rest(value, self.gone)
        if rest is not ABSENT and rest != []:
            return rest
        return rest if self.instead is ABSENT else self.instead


def _rest(value: Any, gone: Any) -> Any:
    """Return `value` without `removed`. If nothing remains, return [] for a list and ABSENT otherwise."""
    if isinstance(value, list) and isinstance(gone, list):
        return [item for item in value if item not in gone]
    if not (isinstance(value, Mapping) and isinstance(gone, Mapping)) or value == gone:
        return ABSENT
    left = {key: _rest(item, gone[key]) if key in gone else item for key, item in value.items()}
    return {key: item for key, item in left.items() if item is not ABSENT and (key not in gone or item != [])}


class _Remover:
    """Plans the removal of one resource's undeclared values."""

    def __init__(
        self, record: Record, bound: Bound, live: Properties, examiner: Examiner, finding: Finding
    ) -> None:
        self.record = record
        self.bound = bound
        self.live = live
        self.context = examiner.context
        self.ignored = frozenset(mask_path(entry.change.path, record, bound) for entry in finding.ignored)
        self.found = compare(record, bound.values, live, self.context)

    def removing(self) -> Removing | None:
        changes = [change for change in self._undeclared() if not self._is_ignored(change.path)]
        if not changes:
            return None
        redactor = self.bound.redactor
        ways: dict[Path, _Way] = {}
        items = []
        shown = map(redactor.redact_change, conceal(changes, self.bound, self.record))
        for change, safe in zip(changes, shown, strict=True):
            ways[change.path], item = self._item(change, safe)
            items.append(item)
        removal = RemovableResource(
            logical_id=self.record.logical_id,
            type=self.record.resource_type,
            physical_id=redactor.redact_text(self.record.physical_id),
            items=tuple(items),
            live_digest=live_digest(self.record, self.bound, self.live, self.context),
        )
        return Removing(removal=removal, ways=ways)

    def _undeclared(self) -> Iterator[Change]:
        """Yield undeclared values, including extra elements of lists that have no observed baseline."""
        appeared = {change.path: change for change in self.found.appeared}
        yield from appeared.values()
        captured = self.record.observed or {}
        keys = [str(change.path[0]) for change in self.found.changes if len(change.path) == 1]
        named = [key for key in dict.fromkeys(keys) if key not in captured and (key,) not in appeared]
        lax, strict = (self._laid(named, strict=strict) for strict in (False, True))
        for key in named:
            kept, wanted = lax.get(key), strict.get(key)
            if isinstance(kept, list) and isinstance(wanted, list):
                more = [item for item in kept if item not in wanted]
                if more:
                    yield Change(path=(key,), aws=more)

    def _laid(self, keys: list[str], *, strict: bool) -> dict[str, Any]:
        paths = [(key,) for key in keys]
        laid = desired_of(
            self.record, self.bound, self.live, self.context, paths, self.ignored, strict=strict
        )
        return laid.values

    def _item(self, change: Change, shown: Change) -> tuple[_Way, PlannedRemoval]:
        place = self._place(change.path)
        gone = _users_part(change.aws) if is_tag_property(place.name) else change.aws
        way = _Way(change.path, gone)
        trial, why = self._tried(way)
        default = place.default_in(self._around(change.path))
        if why and default is not ABSENT:
            fallback = _Way(change.path, gone, default)
            tried, still = self._tried(fallback)
            if not still:
                way, trial, why = fallback, tried, ""
        why = self._untouchable(place, change, gone, trial) or why
        redact = self.bound.redactor.redact_text
        return way, PlannedRemoval.of(
            shown,
            change.path,
            how="" if why else redact(self._how(way, trial)),
            cannot=redact(why),
            warnings=() if why else tuple(map(redact, self._breaks(place, trial))),
        )

    def _tried(self, way: _Way) -> tuple[Desired, str]:
        values = dict(self.live)
        way.apply(values)
        top = str(way.path[0])
        trial = Desired(values=values, drifted=frozenset((top,)))
        found = obstacles(self.record, trial, self.live, self.context).get(top)
        return trial, found[1] if found else ""

    def _untouchable(self, place: Place, change: Change, gone: Any, trial: Desired) -> str:
        if lost := losses(self.record, trial, self.live):
            return f"it holds data: {lost[0]}"
        if is_unset(gone):
            return "AWS services wrote these tags"
        if isinstance(change.state, list) and change.state:
            return "it is nested in a list element that the template declares; deploy the stack"
        if is_policy(parsed(change.aws)) and _is_services_own(parsed(change.aws)):
            return "an AWS service wrote this policy"
        if place.create_only:
            return f"{dotted(change.path)} can only be set when the resource is created"
        return ""

    def _how(self, way: _Way, trial: Desired) -> str:
        top = str(way.path[0])
        if way.instead is not ABSENT:
            return f"set to the documented default, {plain(way.instead)!r}"
        prop = self._prop((top,))
        left = trial.values.get(top, ABSENT)
        if prop is None:
            return "a Cloud Control update that removes the property"
        if prop.remove is not None and is_unset(left):
            return prop.remove.operation
        for write in prop.writes:
            if isinstance(write, Tags):
                return write.untag
            if isinstance(write, Write) and is_unset(left) and prop.when_unset is not ABSENT:
                return f"{write.operation} with {plain(prop.when_unset)!r} (the unset value)"
        made = [one.operation for write in prop.writes if write for one in operations_of(write)]
        # Removing a whole property needs only the delete operations.
        taking = [name for name in made if name.startswith(_TAKING)] if len(way.path) == 1 else []
        return " or ".join(dict.fromkeys(taking or made)) or "an update without it"

    def _breaks(self, place: Place, trial: Desired) -> Iterator[str]:
        said = risks(self.record, trial, self.live)
        yield from said
        if not said and not is_tag_property(place.name):
            yield f"{place.name}: anything that depends on this undeclared value may stop working"

    def _prop(self, path: Path) -> Prop | None:
        return reader_of(self.record).properties.get(str(path[0]))

    def _around(self, path: Path) -> Mapping[str, Any]:
        """Return the live object that contains `path`, or {} if the parent is a list."""
        found = at(self.live, path[:-1])
        return found if isinstance(found, Mapping) else {}

    def _place(self, path: Path) -> Place:
        place = root(self.record.resource_type)
        for step in path:
            place = place.member(str(step))
        return place

    def _is_ignored(self, path: Path) -> bool:
        return is_within(mask_path(path, self.record, self.bound), self.ignored)


def _users_part(tags: Any) -> Any:
    if isinstance(tags, Mapping):
        return {key: value for key, value in tags.items() if not authored_by_aws(key)}
    if isinstance(tags, list):
        return [tag for tag in tags if not authored_by_aws(_key_of(tag))]
    return tags


def _key_of(tag: Any) -> str:
    return str(tag.get("Key", tag.get("key", ""))) if isinstance(tag, Mapping) else ""


def _is_services_own(policy: Any) -> bool:
    statements = policy.get("Statement") if isinstance(policy, Mapping) else None
    listed = statements if isinstance(statements, list) else [statements]
    return all(isinstance(one, Mapping) and str(one.get("Sid", "")).startswith(_DELIVERY) for one in listed)
