"""Every declared write rule is on a declaration that a revert uses."""

import sys
from collections.abc import Iterator

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.remediation.permissions.dependent_actions import list_dependent_actions
from driftwarden.remediation.permissions.write_permissions import list_handler_update_actions
from driftwarden.resources import services
from driftwarden.resources.handler_actions import HANDLER_ACTIONS
from driftwarden.resources.registry import find_parent_type, get_declaration, list_types, select_writer
from driftwarden.resources.schema.store import get_schema
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler


def iter_declarations() -> Iterator[ResourceType]:
    """Yield the registered declarations, their fallback readers, and all others in the service modules."""
    for spec in list_types():
        yield spec
        if (parent := find_parent_type(spec.name)) and parent.fallback_reader:
            yield parent.fallback_reader
    for name, module in list(sys.modules.items()):
        if name.startswith(services.__name__):
            yield from (value for value in vars(module).values() if isinstance(value, ResourceType))


def list_write_rules(spec: ResourceType) -> list[str]:
    rules = [name for name in ("writes", "dependencies", "follow_up") if getattr(spec, name)]
    rules += ["update_handler"] * (spec.update_handler != UpdateHandler())
    return rules + [
        path
        for path, prop in spec.properties.items()
        if prop.writes or prop.remove or prop.warn or prop.refuse or prop.dependent_actions
    ]


def test_only_registered_declarations_have_write_rules() -> None:
    unused = (spec for spec in iter_declarations() if spec.name and get_declaration(spec.name) is not spec)
    assert {spec.name: rules for spec in unused if (rules := list_write_rules(spec))} == {}


def test_each_write_is_selected_for_its_properties() -> None:
    unreachable = []
    for spec in list_types():
        record = ResourceState(logical_id="It", resource_type=spec.name, physical_id="it", properties={})
        for path, prop in spec.properties.items():
            writer = select_writer(record, path.partition(".")[0])
            if any(write not in writer.writes for write in (*prop.writes, *filter(None, [prop.remove]))):
                unreachable.append(f"{spec.name} {path}")
            if prop.dependent_actions and not list_dependent_actions(spec.name):
                unreachable.append(f"{spec.name} {path} dependent_actions")
    assert unreachable == []


def test_handler_rules_belong_to_types_with_an_update_handler() -> None:
    names = (spec.name for spec in list_types() if spec.update_handler != UpdateHandler())
    assert [name for name in names if not ((schema := get_schema(name)) and schema.updatable)] == []


@pytest.mark.parametrize("name", HANDLER_ACTIONS)
def test_default_handler_actions_are_those_of_the_schema(name: str) -> None:
    assert list_handler_update_actions(name)
    indirect = list_handler_update_actions(name) | list_dependent_actions(name)
    assert {*HANDLER_ACTIONS[name]} <= indirect - {"iam:PassRole"}


def test_revert_of_a_cache_topic_needs_no_log_permissions() -> None:
    assert not list_dependent_actions("AWS::ElastiCache::CacheCluster")
