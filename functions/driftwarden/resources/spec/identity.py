"""Declarations that derive a resource's ids and attributes from what CloudFormation reports.

A pattern is text with placeholders, or a function of the `DeployedResource`. The placeholders are `{id}`
(CloudFormation's physical id), `{id.N}`, `{props.NAME}`, `{attrs.NAME}`, `{partition}`, `{region}`,
`{account}` and `{suffix}` (the partition's domain). `{props.Path=/}` has a default if `Path` is undeclared.
"""

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, Protocol, TypeAlias

if TYPE_CHECKING:
    from driftwarden.resources.spec.reads import Call

_ID_FORMS: Final = {
    "arn": re.compile(r"arn:[^|]*"),
    "url": re.compile(r"https?://[^|]*"),
    "composite": re.compile(r".*\|.*"),
    "hex": re.compile(r"(?:[a-z][a-z0-9]*-)+[0-9a-f]{8,}|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"),
    # CloudFormation's `Stack-LogicalId-RANDOM`, which older providers reported in place of the real id.
    "generated": re.compile(r"[\w-]+-[A-Za-z0-9]+-(?=\d*[A-Za-z])[A-Za-z0-9]{12,13}"),
}


class DeployedResource(Protocol):
    """A resource of a CloudFormation stack."""

    @property
    def id(self) -> str:
        """CloudFormation's physical id."""

    def fill(self, pattern: Pattern) -> str:
        """Expand a pattern, joining lists with commas. Raise `ValueUnavailable` if a part is unknown."""


Pattern: TypeAlias = str | Callable[[DeployedResource], str]


@dataclass(frozen=True, slots=True)
class LiveAttribute:
    """An attribute that must be read from AWS, and that stays the same while the resource exists.

    Attributes:
        path: Dotted path in the call's result.
        call: Replaces the type's main call; its `{id}` is CloudFormation's id. The type must declare the same
            operation elsewhere, so that it is granted.
        prefer_event: An edit can replace the value, so it is read only if there is no stack event.
    """

    path: str
    call: Call | None = None
    prefer_event: bool = False


def classify_id(physical_id: str) -> str:
    """Return the form of a physical id: arn, url, composite, hex, generated or name."""
    for form, pattern in _ID_FORMS.items():
        if pattern.fullmatch(physical_id):
            return form
    return "name"


def id_after(separator: str) -> Callable[[DeployedResource], str]:
    """Return a pattern for the physical id's text after the last `separator`, or all of it."""
    return lambda resource: resource.id.rpartition(separator)[2]
