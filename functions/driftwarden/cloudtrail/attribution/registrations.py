"""Finds who created the revision that a value names, such as an ECS task definition.

A request that selects a revision does not show what it contains. Whoever registered it chose that. Deploy
scripts also copy a family's latest revision, so whoever registered an earlier one may have chosen a part.
"""

import re
from collections.abc import Iterable
from typing import Final, NamedTuple

from driftwarden.cloudtrail.attribution.operations import (
    TrailRecord,
    get_field,
    get_operation_name,
    is_invoked_by,
)
from driftwarden.cloudtrail.attribution.written_values import find_written_value, index_fields
from driftwarden.core.model import PropertyPath
from driftwarden.resources.spec.types import ResourceType

_REVISION: Final = re.compile(r"(?:.*/)?(?P<family>[^/:]+):(?P<number>\d{1,10})")


class ResourceRevision(NamedTuple):
    """A revision that a request selected.

    Attributes:
        name: Its ARN, or `FAMILY:NUMBER`.
        is_implicit: The request named only the family or a task set, so its caller may not have chosen the
            revision.
        is_from_codedeploy: CodeDeploy made the request, on behalf of whoever started a deployment.
        registered_by: See `LoggedValue`.
    """

    name: str
    is_implicit: bool
    is_from_codedeploy: bool
    registered_by: tuple[str, str]

    def find_registration(self, trail_records: Iterable[TrailRecord]) -> TrailRecord | None:
        """Return the record that created this revision."""
        return next(filter(self.is_registration, trail_records), None)

    def is_registration(self, trail_record: TrailRecord) -> bool:
        """Return whether a record created this revision."""
        return self._read_revision(trail_record) == _parse_revision(self.name)

    def list_earlier_registrations(self, trail_records: Iterable[TrailRecord]) -> list[TrailRecord]:
        """Return the records that created earlier revisions of the same family."""
        own_family, own_number = _parse_revision(self.name)
        earlier = []
        for trail_record in trail_records:
            family, number = self._read_revision(trail_record)
            if family == own_family and number < own_number:
                earlier.append(trail_record)
        return earlier

    def _read_revision(self, trail_record: TrailRecord) -> tuple[str, int]:
        operation, field = self.registered_by
        if get_operation_name(trail_record) != operation:
            return "", 0
        return _parse_revision(get_field(trail_record, *field.split(".")))


def find_revision(
    trail_record: TrailRecord, declaration: ResourceType, path: PropertyPath
) -> ResourceRevision | None:
    """Return the revision to which a record sets the property at `path`, if that property names one."""
    for logged in declaration.logged_values:
        if logged.registered_by and path == tuple(logged.path.split(".")):
            fields = index_fields(trail_record.get("requestParameters"))
            name = str(find_written_value(trail_record, fields, declaration, path))
            requested = get_field(trail_record, *logged.field.split("."))
            if _REVISION.fullmatch(name):
                is_implicit = not _REVISION.fullmatch(requested)
                is_from_codedeploy = is_invoked_by(trail_record, "codedeploy")
                return ResourceRevision(name, is_implicit, is_from_codedeploy, logged.registered_by)
    return None


def names_revision(declaration: ResourceType, path: PropertyPath) -> bool:
    """Return whether a property's value is a revision that another request has registered."""
    return any(
        item.registered_by and path == tuple(item.path.split(".")) for item in declaration.logged_values
    )


def get_preceding_revision(value: object) -> str:
    """Return `web:6` for `web:7`, also in an ARN. The result is "" for a first revision or another value."""
    _, number = _parse_revision(str(value))
    if number <= 1:
        return ""
    return f"{str(value).rpartition(':')[0]}:{number - 1}"


def _parse_revision(name: str) -> tuple[str, int]:
    """Return the family and the number of a revision, or `("", 0)`."""
    if match := _REVISION.fullmatch(name):
        return match["family"], int(match["number"])
    return "", 0
