"""Find drifted resources that are linked to reverted resources, because one refers to the other.

An edit can span two resources. For example, someone moves a function into a VPC, and gives its role the
policy for that. Reverting only the role would break the function, so the plan must mention the function's
drift.

An IAM policy also has the links of its roles, because the CDK declares a role's permissions as a separate
policy resource.
"""

from collections.abc import Collection, Mapping, Sequence
from functools import cache
from typing import Any, Final

from driftwarden.core.policy_copies import DOCUMENT
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.scan.evaluate.mentions import StackNames
from driftwarden.scan.stack import StackScanDetails

_PRINCIPAL_PROPERTIES: Final = ("Groups", "GroupName", "Roles", "RoleName", "Users", "UserName")


def find_linked_resources(
    reverted: Collection[str], scan: StackScanDetails, unread: Collection[str] = ()
) -> dict[str, list[str]]:
    """Map each resource with unsuppressed drift to the reverted resources that it is linked to.

    Two resources are linked if a declared or drifted value of one refers to the other. All resources are
    given by logical id, and a resource without links is omitted. The `unread` resources may have drift, so
    they are mapped too.
    """
    values: dict[str, list[Any]] = {name: [] for name in unread}
    for finding in scan.report.findings:
        if not finding.suppression:
            values.setdefault(finding.logical_id, []).append(finding.live)
    return find_links(scan.scanner.context, reverted, values)


def find_links(
    context: ComparisonContext, reverted: Collection[str], drifted: Mapping[str, Sequence[Any]]
) -> dict[str, list[str]]:
    """Like `find_linked_resources`, for the resources whose live values `drifted` has by logical id."""
    records = context.siblings
    names = StackNames(records, context.region, context.account_id or "")

    @cache
    def list_parts(name: str) -> set[str]:
        """Return the logical id `name` and, for an IAM policy, the ids of its roles, users and groups."""
        record = records[name]
        if DOCUMENT not in record.properties:
            return {name}
        targets = [record.properties.get(key) for key in _PRINCIPAL_PROPERTIES]
        return {name, *(target.logical_id for target in names.list_named(targets, record))}

    @cache
    def list_named(name: str) -> set[str]:
        """Return the logical ids in `list_parts(name)`, and of all resources that their values refer to.

        Both declared values and drifted live values count.
        """
        named = set(list_parts(name))
        for part in list_parts(name):
            record = records[part]
            values = [record.properties, *drifted.get(part, ())]
            named.update(other.logical_id for other in names.list_named(values, record))
        return named

    links: dict[str, list[str]] = {}
    for name in sorted(records.keys() & reverted):
        for other in sorted(records.keys() & drifted.keys() - {name}):
            if list_named(name) & list_parts(other) or list_named(other) & list_parts(name):
                links.setdefault(other, []).append(name)
    return links
