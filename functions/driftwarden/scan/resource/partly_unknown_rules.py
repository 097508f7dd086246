"""Finds a security group's rules by their ids, where their declarations have an unknown value.

For example, another stack adds a rule whose CIDR is a `NoEcho` parameter. By its values, it could be any rule
of those ports. Its stack has its `sgr-` id, so one more request shows which rule it is. An edit of the
unknown value is then a finding of the rule's own resource.
"""

from collections.abc import Iterable, Iterator

from driftwarden.compare.owners.foreign_values import iter_declarations
from driftwarden.core.difference import Difference
from driftwarden.core.errors import ReadError
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.read.context import ReadContext
from driftwarden.severity.values import is_public_range


def identify_partly_unknown_rules(
    read: ReadContext, differences: Iterable[Difference], context: ComparisonContext
) -> dict[str, Properties]:
    """Return a resource's `identified_rules`. Other stacks are read only for a difference.

    Raises:
        ReadError: The request failed, and may succeed later.
    """
    if read.record.resource_type != "AWS::EC2::SecurityGroup":
        return {}
    differing = {item.path[0] for item in differences if not item.suppression}
    rules: dict[str, Properties] = {}
    try:
        for direction in ("Ingress", "Egress"):
            name = f"SecurityGroup{direction}"
            others = context.find_by_type(f"AWS::EC2::{name}")
            if name in differing:
                others = iter_declarations(context, f"AWS::EC2::{name}")
            rules.update(_iter_identified(direction, others, read))
    except ReadError as error:
        if not (error.is_permanent or error.action):  # A role can predate this call.
            raise
    return rules


def _iter_identified(
    direction: str, others: Iterable[ResourceState], read: ReadContext
) -> Iterator[tuple[str, Properties]]:
    # Imported lazily, because many stacks have no security group.
    from driftwarden.resources.services.ec2.security_group_rules import get_rule_id
    from driftwarden.resources.services.ec2.sibling_rules import fits_declared_rule, may_be_unmatched_rule_of
    from driftwarden.resources.services.ec2.single_rules import fetch_rules

    candidates = [
        other
        for other in others
        if may_be_unmatched_rule_of(other.properties, read.record) and get_rule_id(other) is not ABSENT
    ]
    if not candidates:
        return
    live = fetch_rules(direction, read.call, "group-id", read.id)
    for other in candidates:
        rule_id = get_rule_id(other)
        rule = live.get(rule_id)
        if rule and fits_declared_rule(other.properties, rule) and not _is_unknown_range_public(other, rule):
            yield rule_id, rule


def _is_unknown_range_public(owner: ResourceState, rule: Properties) -> bool:
    """An edit in place keeps the id, and no scanner may watch the owner. So such a rule is still reported."""
    unknown = (name for name, value in owner.properties.items() if has_unknown_or_masked(value))
    return any(is_public_range(rule.get(name)) for name in unknown)
