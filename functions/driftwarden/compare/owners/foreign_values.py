"""Check live values against another stack's declaration, since no scanner may be watching that stack.

For example, another stack attaches a policy to our bucket. That explains the live policy only while both
have the same statements. The answer is unknown if the declaration has a secret or unresolved part, or if
that stack's deploy has failed or is running.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.child_contents import PARTLY_UNKNOWN_DECLARATION, check_values
from driftwarden.compare.owners.controllers import apply_controllers
from driftwarden.core.answer import NO, YES, Answer, combine_any
from driftwarden.core.model import UNKNOWN, ForeignResource, ResourceState
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.spec.children import Child, ChildCollection
from driftwarden.resources.spec.sdk_calls import get_lookup_type

_POLICY_PROPERTIES: Final = ("PolicyDocument", "ResourcePolicy", "Policy")
_ORIGIN_IDENTITY: Final = ":iam::cloudfront:user/"


@dataclass(frozen=True, slots=True)
class DeclarationLookup:
    """Looks up the resources whose `is_deployed` has one value, in the scanned stack and in all others."""

    context: ComparisonContext
    is_deployed: Answer = YES

    def find_by_type(self, *type_names: str) -> Iterator[ResourceState]:
        records = iter_declarations(self.context, *type_names)
        return (record for record in records if record.is_deployed == self.is_deployed)


def iter_declarations(context: ComparisonContext, *type_names: str) -> Iterator[ResourceState]:
    """Yield the resources of the given types in all stacks, including failed and unfinished ones."""
    yield from context.find_by_type(*type_names)
    failed = (record for record in context.siblings.values() if record.is_deployed.is_unknown)
    yield from (record for record in failed if get_lookup_type(record) in type_names)
    yield from context.other_stacks.find_by_type(*type_names)


def check_candidates(
    context: ComparisonContext, type_names: Sequence[str], may_declare: Callable[[ResourceState], bool]
) -> Answer:
    """Return whether a value without a known owner may still have one.

    The answer is unknown if a resource passes `may_declare` or is being removed, or if a stack could not be
    read.

    Args:
        context: The scanned stack and the others.
        type_names: The types that can declare the value.
        may_declare: Whether a partly unknown, failed or unfinished resource could declare it.
    """
    answers = []
    for other in iter_declarations(context, *type_names):
        if not (is_being_removed(other) or may_declare(other)):
            continue
        if other.is_deployed.is_unknown:
            answers.append(other.is_deployed)
        else:
            answers.append(PARTLY_UNKNOWN_DECLARATION)
    return combine_any([*answers, context.other_stacks.check_unread(*type_names)])


def is_being_removed(record: ResourceState) -> bool:
    """Return whether a running deploy's template lacks the resource, so its properties are unknown."""
    return record.is_deployed.awaits_deployment and not record.properties


def check_child(
    collection: ChildCollection, child: Child, owner: ResourceState, context: ComparisonContext
) -> Answer:
    """Return whether a child has the policy and the `DeclaredBy.values` that its owner declares."""
    if "Statement" in child:
        return check_policy(owner, child, context)
    declarations = (item for item in collection.declared_by if item.resource_type == owner.resource_type)
    return _allow_for_deploy(check_values(declarations, owner.properties, child), owner, context)


def check_policy(owner: ResourceState, policy: Any, context: ComparisonContext) -> Answer:
    """Return whether a policy resource declares a live policy, which its unknown parts can leave open."""
    name = next((name for name in _POLICY_PROPERTIES if name in owner.properties), "")
    declared = try_parse_json(owner.properties.get(name))
    answer = YES
    if has_unknown_or_masked(declared):
        answer = PARTLY_UNKNOWN_DECLARATION

    if is_policy(declared):
        live = _normalize(try_parse_json(policy), is_declared=False)
        record, expected = apply_controllers(
            owner, {name: _normalize(declared, is_declared=True)}, {name: live}, context
        )
        differ = ResourceDiffer.from_record(record, expected, context)
        if not differ.matches_template(differ.root.get_child(name), expected[name], live):
            answer = NO
    return _allow_for_deploy(answer, owner, context)


def _allow_for_deploy(answer: Answer, owner: ResourceState, context: ComparisonContext) -> Answer:
    """Return `answer`, or unknown if the owner's declaration may not be the one that is deployed.

    A failed or unfinished owner makes any answer unknown. A mismatch with another stack stays NO only if that
    stack is not changing, and the outputs that the owner uses are certain.
    """
    if owner.is_deployed.is_unknown:
        return owner.is_deployed
    if answer.is_no and isinstance(owner, ForeignResource):
        is_changing = context.other_stacks.check_changing(owner.stack)
        if is_changing.is_no and _has_uncertain_output(owner, context):
            return PARTLY_UNKNOWN_DECLARATION
        return is_changing
    return answer


def _has_uncertain_output(owner: ForeignResource, context: ComparisonContext) -> bool:
    """Return whether the owner uses a stack output that may have changed since its deploy.

    The lookup lists such a resource twice, so we count its entries.
    """
    others = context.other_stacks.find_by_type(owner.resource_type)
    return sum((other.stack, other.logical_id) == (owner.stack, owner.logical_id) for other in others) > 1


def _normalize(value: Any, *, is_declared: bool) -> Any:
    """Return a policy with UNKNOWN for its unknown parts, and one form for all origin access identities."""
    if isinstance(value, list):
        return [_normalize(item, is_declared=is_declared) for item in value]
    if not isinstance(value, Mapping):
        if is_declared and has_unknown_or_masked(value):
            return UNKNOWN
        return value
    # S3 returns an origin access identity by its ARN, which only a request could map to the canonical user.
    principal = value.get("AWS")
    is_identity = isinstance(principal, str) and _ORIGIN_IDENTITY in principal
    if len(value) == 1 and (is_identity or "CanonicalUser" in value):
        return {"CanonicalUser": "any"}
    return {key: _normalize(item, is_declared=is_declared) for key, item in value.items()}
