"""Work out from a dry run which IAM actions an update needs, and which roles it passes.

This lets a plan refuse a revert that IAM would deny after approval. For example, restoring a function's
`Role` needs `lambda:UpdateFunctionConfiguration`, and also `iam:PassRole` on the expected role. An update
needs three kinds of action:

1. Those of its own requests.
2. Dependent actions, which a service checks when a property is set, such as `iam:PassRole` for a role.
3. Those that a Cloud Control handler calls with the caller's credentials, as inferred from the type's schema.

If the revert role lacks access that is certainly needed (`list_required_access`), the plan refuses the
change. If it lacks access that may be needed (`list_possible_access`), the plan only warns.
"""

import re
from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.core.property_paths import iter_strings
from driftwarden.remediation.permissions.actions import CLOUD_CONTROL_WRITES
from driftwarden.remediation.permissions.dependent_actions import DependentActions, iter_dependent_actions
from driftwarden.remediation.permissions.write_permissions import (
    PASS_ROLE,
    find_passed_roles,
    is_read_action,
    uses_cloud_control,
)
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.resources.registry import get_update_handler
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.schema.types import TypeSchema
from driftwarden.resources.spec.tags import is_tag_property

_RESOURCE_POLICY_SERVICES: Final = ("kinesis:", "kms:")
"""The resource policy of a stream or key can allow these actions, even if the role's own policy does not."""

_GENERIC_WORDS: Final = frozenset({"attribute", "config", "configuration", "for", "from", "to", "with"})


class Access(NamedTuple):
    """The permissions for an update: IAM actions, and the ARNs of the roles that need `iam:PassRole`."""

    actions: set[str]
    roles: set[str]


class _HandlerWrites(NamedTuple):
    """The actions with which a Cloud Control handler may write a property.

    `sends_whole_resource` is true if their requests include all other properties too.
    """

    actions: set[str]
    sends_whole_resource: bool


def list_required_access(update: UpdateContext, find_missing: Callable[[set[str]], set[str]]) -> Access:
    """Return the IAM actions and passed roles without which an update would be denied.

    Args:
        update: The update, after its dry run.
        find_missing: Given IAM actions, returns those that the revert role lacks. A Cloud Control handler may
            call any one of several actions, so these count as required only if the role has none of them.
    """
    access = Access({request.action for request in update.requests}, set())
    restored = find_passed_roles({name: update.desired.get(name)} for name in update.drifted)
    for request in update.requests:
        # Some requests have the role in a generic field, such as `AttributeValue`.
        access.roles.update(find_passed_roles([request.params]), restored & {*iter_strings(request.params)})
        if request.operation == "AddRoleToInstanceProfile":
            access.roles.add(_find_role_arn(update, request.params["RoleName"]))

    for name, actions, fails_silently in _iter_dependent_actions(update):
        required = actions - {PASS_ROLE}
        # A resource policy may grant the access, so we normally just try. That is too risky if a denial is
        # silent: the finding would close, and nothing would be left from which to revert again.
        if not fails_silently:
            required = {action for action in required if not action.startswith(_RESOURCE_POLICY_SERVICES)}
        access.actions.update(required)
        if PASS_ROLE in actions:
            access.roles.update(_find_indirect_roles(update, name) or ())

    for name, schema in _iter_cloud_control_properties(update):
        writes = _select_handler_writes(schema, name)
        access.actions.update(filter(is_read_action, _select_service_actions(schema, schema.read_actions)))
        if find_missing(writes.actions) == writes.actions:
            # The handler also polls until its write has finished.
            polls = filter(is_read_action, _select_service_actions(schema, schema.update_actions))
            access.actions.update(writes.actions, (action for action in polls if "*" not in action))
        if PASS_ROLE in schema.update_actions:
            sent = {name}
            if writes.sends_whole_resource:
                sent.update(update.desired)
            sent -= {path[0] for path in schema.create_only if len(path) == 1}
            access.roles.update(find_passed_roles({key: update.desired.get(key)} for key in sent))
    return access


def list_possible_access(update: UpdateContext) -> dict[str, Access]:
    """Return the IAM actions that an update may need, by top-level property.

    Whether they are needed depends on something that Driftwarden cannot see, such as which calls a Cloud
    Control handler makes, or whether a key policy already grants the access.
    """
    possible = {
        name: _select_handler_writes(schema, name).actions
        for name, schema in _iter_cloud_control_properties(update)
    }
    for name, actions, _ in _iter_dependent_actions(update):
        # If the roles are known, `list_required_access` already covers passing them.
        if _find_indirect_roles(update, name) is not None:
            actions.discard(PASS_ROLE)
        possible.setdefault(name, set()).update(actions)
    return {name: Access(actions, set()) for name, actions in possible.items()}


def _find_role_arn(update: UpdateContext, name: str) -> str:
    """Look up the ARN of the IAM role `name`. If that fails, build the ARN with the default IAM path `/`."""
    iam = update.read_context.access.clients.retrying_client("iam")
    try:
        return str(iam.get_role(RoleName=name)["Role"]["Arn"])
    except BotoCoreError, ClientError:
        return f"arn:{update.get('partition')}:iam::{update.account}:role/{name}"


def _iter_dependent_actions(update: UpdateContext) -> Iterator[DependentActions]:
    """Return the extra IAM actions that the values in the update need, such as `kms:Decrypt`.

    They apply to Cloud Control too, because its handlers send the same requests as the caller.
    """
    return iter_dependent_actions(update.record.resource_type, update.desired, update.live, update.drifted)


def _find_indirect_roles(update: UpdateContext, name: str) -> set[str] | None:
    """Return the roles that are passed indirectly, through a resource that the property `name` refers to.

    For example, an ECS service refers to a task definition, which names roles. Returns None if the roles are
    unknown, because the resource is not in the stack or uses an instance profile.
    """
    ids = {*iter_strings(update.desired.get(name))}
    named = [
        record.properties for record in update.read_context.siblings.values() if record.physical_id in ids
    ]
    # An instance profile passes a role that these properties do not name.
    if not named or "IamInstanceProfile" in str(named):
        return None
    return find_passed_roles(named)


def _iter_cloud_control_properties(update: UpdateContext) -> Iterator[tuple[str, TypeSchema]]:
    """Yield the name of each property that the update writes through Cloud Control, with the type's schema.

    Cloud Control's handler uses the caller's credentials, so the caller needs the handler's permissions.
    """
    schema = get_schema(update.record.resource_type)
    if schema and any(request.action in CLOUD_CONTROL_WRITES for request in update.requests):
        yield from (
            (name, schema) for name in sorted(update.drifted) if uses_cloud_control(update.record, name)
        )


def _select_handler_writes(schema: TypeSchema, name: str) -> _HandlerWrites:
    """Return the actions with which a handler may write a property, and whether they send the whole resource.

    A schema lists the actions for all properties together, so they are matched by name:
    `PutProvisionedConcurrencyConfig` writes `ProvisionedConcurrencyConfig`, and `UpdateAlias` the rest.
    """
    writes = {a for a in _select_service_actions(schema, schema.update_actions) if not is_read_action(a)}
    writes.update(get_update_handler(schema.name).unlisted_actions)
    tagging = {action for action in writes if re.search("Tag|Untag", action)}
    if tagging and is_tag_property(name):
        return _HandlerWrites(tagging, sends_whole_resource=False)

    type_words = _split_words(schema.name.rpartition(":")[2]) | _GENERIC_WORDS
    property_words = _split_words(name) - type_words
    specific = set()
    general = set()
    for action in writes - tagging:
        without_verb = re.sub(r".*:[A-Z]+[a-z]*", "", action)
        action_words = _split_words(without_verb) - type_words
        if re.search(":(Create|Delete)", action):
            # `CreateLoadBalancerPolicy` writes `Policies`, but not `AccessLoggingPolicy`.
            if action_words and action_words == property_words:
                specific.add(action)
        elif not action_words:
            general.add(action)
        elif action_words <= property_words:
            specific.add(action)

    if specific:
        return _HandlerWrites(specific, sends_whole_resource=False)
    return _HandlerWrites(general or (writes - tagging), sends_whole_resource=True)


def _select_service_actions(schema: TypeSchema, actions: tuple[str, ...]) -> list[str]:
    """Return those of `actions` that belong to the type's own service, such as `sqs:` actions for a queue.

    A schema also lists actions of other services, but only optional features need those.
    """
    services = [action.partition(":")[0] for action in (*schema.read_actions, *schema.update_actions)]
    named = schema.name.split("::")[1].lower()
    # Prefer the service in the type's name, and then the one with the most actions.
    own = max(services, key=lambda name: (name.partition("-")[0] in named, services.count(name)), default="")
    return [action for action in actions if action.startswith(f"{own}:")]


def _split_words(name: str) -> set[str]:
    """Return the lower-case words of a name, without plural endings."""
    words = re.findall(r"[A-Z]+(?![a-z])|[A-Z][a-z0-9]+", name)
    return {re.sub("(ies|y|s)$", "", word.lower()) for word in words}
