"""Declarations of fields that must change when other fields are reverted.

For example, only a gp3 volume has a `Throughput`. A revert of `VolumeType` to gp2 must also remove it.
"""

from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass
from typing import Any

from driftwarden.core.model import ABSENT, UNKNOWN, Marker, Properties
from driftwarden.resources.spec.converters import number
from driftwarden.resources.spec.responses import get_path


@dataclass(frozen=True, slots=True)
class Dependency:
    """Fields that cannot keep their live value when others are reverted.

    The plan shows their change with the item that causes it, whichever API writes the resource. A field to
    which the revert itself gives a value keeps that value.

    Attributes:
        paths: Dotted paths of the dependent fields, without list indexes, or `Attributes.the.key`.
        on: Dotted paths of the fields whose change can cause the conflict. Empty for any change.
        when: Whether there is a conflict, given all properties after the revert.
        reason: A lower-case clause that follows "because".
        value: The new value, or a function of the properties that returns it. ABSENT removes the fields by
            leaving them out of the request. UNKNOWN means that AWS chooses the value.
        is_automatic: Whether AWS sets `value` itself, so that it is not sent.
        is_replaced: Whether `on` takes over what the fields do, so that their change weakens nothing.
        is_copy: Whether AWS keeps the value of `on` in the field too, even if the field has none now.
        is_default: Whether `value` is only AWS's default, over which a known value wins (see `needs`).
        is_exclusion: Whether the fields cannot have a value while `on` has one.
        evidence: Source of the rule (see `citations.py`).
    """

    paths: tuple[str, ...]
    _: KW_ONLY
    on: tuple[str, ...]
    when: Callable[[Properties], bool]
    reason: str
    value: Any = ABSENT
    is_automatic: bool = False
    is_replaced: bool = False
    is_copy: bool = False
    is_exclusion: bool = False
    is_default: bool = False
    evidence: str

    def is_triggered_by(self, desired: Properties, live: Properties) -> bool:
        """Return whether a change of `on` affects the fields. A combination that AWS already has is valid."""
        is_tolerated = bool(self.on) and self.value is not UNKNOWN and self.when(live)
        return self.when(desired) and not is_tolerated


def is_set(properties: Properties, path: str) -> bool:
    """Return whether the value at a dotted path is present and not empty."""
    return get_path(properties, path) not in (ABSENT, "", [], {})


def get_number(properties: Properties, path: str, default: float) -> float:
    """Return the number at a dotted path, which may be a string, or `default` if there is none."""
    value: float | Marker = number(get_path(properties, path))
    if isinstance(value, Marker):
        return default
    return value


def only_with(
    field: str, *values: Any, paths: tuple[str, ...], evidence: str, value: Any = ABSENT
) -> Dependency:
    """Declare fields that exist only while `field` has one of `values`, or any value if none are given."""
    return Dependency(
        paths,
        on=(field,),
        when=lambda properties: not _has_value(properties, field, values),
        reason=f"it requires {_format_setting(field, values)}",
        value=value,
        evidence=evidence,
    )


def required_by(field: str, *values: Any, path: str, evidence: str) -> Dependency:
    """Declare a companion without a default, which AWS needs while `field` is as in `only_with`."""
    return needs(
        path,
        on=field,
        when=lambda properties: _has_value(properties, field, values),
        default=ABSENT,
        reason=f"{_format_setting(field, values)} needs it",
        evidence=evidence,
    )


def _has_value(properties: Properties, field: str, values: tuple[Any, ...]) -> bool:
    if not values:
        return is_set(properties, field)
    # `number.write` turns any scalar into text, so that True equals "true".
    return number.write(get_path(properties, field)) in map(number.write, values)


def _format_setting(field: str, values: tuple[Any, ...]) -> str:
    return f"{field.rpartition('.')[2]} {' or '.join(map(number.write, values))}".rstrip()


def needs(
    path: str, *, on: str, when: Callable[[Properties], bool], default: Any, reason: str, evidence: str
) -> Dependency:
    """Declare a companion: a field that AWS hides or changes when `on` is edited, and does not restore.

    It often has no finding of its own. A revert of `on` that meets `when` also writes its accepted, declared
    or snapshot value, or else `default` unless that is ABSENT.
    """
    return Dependency(
        (path,), on=(on,), when=when, reason=reason, value=default, is_default=True, evidence=evidence
    )


def follows(*fields: str, paths: tuple[str, ...], evidence: str) -> Dependency:
    """Declare fields that AWS derives from `fields`."""
    return Dependency(
        paths,
        on=fields,
        when=lambda _: True,
        reason=f"AWS derives it from {' and '.join(fields)}",
        value=UNKNOWN,
        evidence=evidence,
    )


def excluded_by(field: str, *, paths: tuple[str, ...], evidence: str, value: Any = ABSENT) -> Dependency:
    """Declare fields that are removed, or set to `value`, when `field` is given a value."""
    return Dependency(
        paths,
        on=(field,),
        when=lambda properties: is_set(properties, field),
        reason=f"it cannot be combined with {field.rpartition('.')[2]}",
        value=value,
        is_exclusion=value is ABSENT,
        evidence=evidence,
    )


def mutually_exclusive(*fields: str, evidence: str) -> tuple[Dependency, ...]:
    """Declare fields of which at most one is set, so that restoring one removes the others."""
    return tuple(
        excluded_by(field, paths=tuple(other for other in fields if other != field), evidence=evidence)
        for field in fields
    )


def kept_equal(
    first: str, second: str, *, evidence: str, is_removed_together: bool = True
) -> tuple[Dependency, ...]:
    """Declare two fields in which AWS keeps one value, so that a revert of either also writes the other."""

    def declare(source: str, copy: str) -> Dependency:
        def get_value(properties: Properties, path: str = source) -> Any:
            return get_path(properties, path) or ABSENT

        def differs(properties: Properties) -> bool:
            applies = is_removed_together or (is_set(properties, source) and is_set(properties, copy))
            return applies and get_value(properties) != get_value(properties, copy)

        reason = f"AWS keeps it equal to {source}"
        return Dependency(
            (copy,),
            on=(source,),
            when=differs,
            reason=reason,
            value=get_value,
            is_copy=True,
            evidence=evidence,
        )

    return declare(first, second), declare(second, first)
