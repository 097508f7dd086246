"""Infer from a type's schema which IAM actions its Cloud Control handler calls to write a property."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from driftwarden.remediation.permissions.write_permissions import is_read_action
from driftwarden.resources.schema import TypeSchema
from driftwarden.resources.spec.tags import is_tag_property

_GENERIC_WORDS: Final = frozenset({"attribute", "config", "configuration", "for", "from", "to", "with"})


class HandlerWrites(NamedTuple):
    """The actions that may write a property, and whether their requests have all other properties too."""

    actions: set[str]
    sends_whole_resource: bool


def select_handler_writes(schema: TypeSchema, name: str) -> HandlerWrites:
    """Return the actions with which a handler may write a property, and whether they send the whole resource.

    A schema lists the actions for all properties together, so they are matched by name:
    `PutProvisionedConcurrencyConfig` writes `ProvisionedConcurrencyConfig`, and `UpdateAlias` the rest.
    """
    writes = {a for a in select_service_actions(schema, schema.update_actions) if not is_read_action(a)}
    tagging = {action for action in writes if re.search("Tag|Untag", action)}
    if tagging and is_tag_property(name):
        return HandlerWrites(tagging, sends_whole_resource=False)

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
        return HandlerWrites(specific, sends_whole_resource=False)
    return HandlerWrites(general or (writes - tagging), sends_whole_resource=True)


def select_service_actions(schema: TypeSchema, actions: tuple[str, ...]) -> list[str]:
    """Select the actions of the type's own service. Those of others depend on optional features."""
    services = [action.partition(":")[0] for action in (*schema.read_actions, *schema.update_actions)]
    named = schema.name.split("::")[1].lower()
    # Prefer the service in the type's name, and then the one with the most actions.
    own = max(services, key=lambda name: (name.partition("-")[0] in named, services.count(name)), default="")
    return [action for action in actions if action.startswith(f"{own}:")]


def _split_words(name: str) -> set[str]:
    """Return the lower-case words of a name, without plural endings."""
    words = re.findall(r"[A-Z]+(?![a-z])|[A-Z][a-z0-9]+", name)
    return {re.sub("(ies|y|s)$", "", word.lower()) for word in words}
