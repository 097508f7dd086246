"""Declarations for values that a controller changes: a deployment, a schedule, or AWS maintenance.

Such a change is not drift. For example, RDS upgrades `EngineVersion` from 16.3 to 16.4 while
`AutoMinorVersionUpgrade` is on. The property's `controlled_by` rule then returns 16.4 as the expected value.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final, TypeAlias

from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.resources.spec.networks import normalize_cidr
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import ChainedLookup, SiblingLookup, list_or_empty, refers_to

_DEFAULT_GROUP: Final = re.compile(r"default[.:].*\d(?:\.x)?(?P<variant>\D*)")
"""A group that AWS owns. A variant, as in `default.redis7.cluster.on`, is chosen by the user."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ControlledValue:
    """The input of a controller rule. Missing values are ABSENT.

    Attributes:
        other_stacks: Loaded on first use, so consult it only for a change that `stack` does not explain.
        live: All live properties of the resource.
        declared: The value in the template.
        expected: The value in the baseline, or in the template if it was not captured.
        actual: The live value.
    """

    record: ResourceState
    region: str
    account_id: str | None
    stack: SiblingLookup
    other_stacks: SiblingLookup
    live: Properties
    declared: Any
    expected: Any
    actual: Any

    @property
    def all_stacks(self) -> SiblingLookup:
        """A lookup that searches this stack first and then the other stacks."""
        return ChainedLookup(self.stack, self.other_stacks)

    def is_enabled(self, path: str) -> bool:
        """Return whether the resource was deployed with the flag at a dotted path set to true."""
        return str(get_setting(self.record, path)).lower() == "true"


Controller: TypeAlias = Callable[[ControlledValue], Any]
"""Returns the value to expect now: `expected`, updated with what the controller can have changed."""


def get_setting(record: ResourceState, path: str) -> Any:
    """Return the value at a dotted path from the template, else from the capture, else ABSENT."""
    declared = get_path(record.properties, path)
    if declared is not ABSENT:
        return declared
    return get_path(record.baseline, path)


def accept_if(can_produce: Callable[[ControlledValue], bool]) -> Controller:
    """Build a `controlled_by` rule under which a changed value is not drift if `can_produce` is true."""

    def resolve(value: ControlledValue) -> Any:
        changed = value.actual is not ABSENT and value.actual != value.expected
        if changed and can_produce(value):
            return value.actual
        return value.expected

    return resolve


def is_undeclared(value: ControlledValue) -> bool:
    """A `Prop.survives_deploy` for a value that a deploy writes only if the template has it."""
    return value.declared is ABSENT


def accept_copy_of(path: str) -> Controller:
    """Build a rule for an undeclared field in which AWS repeats the declared value at a dotted path.

    An edit changes both, and is reported at that path.
    """

    def is_copy(value: ControlledValue) -> bool:
        is_declared_there = get_path(value.record.properties, path) is not ABSENT
        return is_declared_there and value.declared is ABSENT and value.actual == get_path(value.live, path)

    return accept_if(is_copy)


def accept_new_default(old: Any, new: Any) -> Controller:
    """Build a rule for a default that AWS changed on existing resources. It skips declared values."""
    return accept_if(lambda value: value.declared is ABSENT and (value.expected, value.actual) == (old, new))


def accept_upgraded_group(*version_sources: str) -> Controller:
    """Build a rule for an undeclared parameter group or option group that follows the engine's version.

    An upgrade moves a database from `default.postgres14` to `default.postgres17`. That is no edit of its own,
    because the version is reported. If the template does not determine the version, the new group is the only
    sign of the upgrade, and so it stays drift.

    Args:
        *version_sources: The properties besides `EngineVersion` that determine the version, such as the
            cluster of an instance.
    """

    def is_upgrade(value: ControlledValue) -> bool:
        has_version = any(value.record.properties.get(name) for name in ("EngineVersion", *version_sources))
        old, new = (_DEFAULT_GROUP.fullmatch(str(name)) for name in (value.expected, value.actual))
        if value.declared is not ABSENT or not (has_version and old and new):
            return False
        old_version, new_version = (list(map(int, re.findall(r"\d+", name[0]))) for name in (old, new))
        return old["variant"] == new["variant"] and old_version <= new_version

    return accept_if(is_upgrade)


def accept_new_options(key: str) -> Controller:
    """Build a rule for a list that always contains every option of a service, identified by field `key`.

    A user cannot add an element, so one that the capture lacks is an option that AWS launched later.
    """

    def resolve(value: ControlledValue) -> Any:
        is_captured = value.record.cdkd_capture is not None and value.expected is not value.declared
        if not is_captured or not list_or_empty(value.expected):
            return value.expected

        known = [get_path(item, key) for item in (*value.expected, *list_or_empty(value.declared))]
        new_options = [item for item in list_or_empty(value.actual) if get_path(item, key) not in known]
        return [*value.expected, *new_options]

    return resolve


def accept_attached(type_name: str, reference: str, field: str) -> Controller:
    """Build a rule for an undeclared value that an attachment resource sets after the capture.

    Args:
        type_name: The attachment's CloudFormation type.
        reference: The attachment's property that names this resource.
        field: The attachment's property that holds the value.
    """

    def is_attached(value: ControlledValue) -> bool:
        if value.declared is not ABSENT:
            return False
        for attachment in value.all_stacks.find_by_type(type_name):
            properties = attachment.properties
            # EC2 shortens an IPv6 block, which `Fn::Cidr` writes in full.
            is_same = normalize_cidr(str(properties.get(field))) == normalize_cidr(str(value.actual))
            if is_same and refers_to(properties.get(reference), value.record):
                return True
        return False

    return accept_if(is_attached)
