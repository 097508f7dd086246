"""Check that the example declaration in the resource type guide works."""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable, Iterator
from types import ModuleType
from typing import Any, Final

import pytest

from driftwarden.compare import ComparisonContext, compare
from driftwarden.compare.rules import get_type_rules
from driftwarden.core.model import ResourceState
from driftwarden.resources import registry
from driftwarden.resources.spec.types import ResourceType
from tests.support.docs.guides import read_blocks
from tests.support.reverts.requests import capture_writes, make_resource_state
from tests.unit.resources import test_coverage, test_declarations, test_evidence, test_writes

ARN: Final = "arn:aws:ivs:eu-west-1:111122223333:channel/AbCdEfGh1234"
CHANNEL_RESPONSE: Final[dict[str, Any]] = {
    "arn": ARN,
    "name": "news",
    "latencyMode": "LOW",
    "type": "STANDARD",
    "authorized": True,
    "insecureIngest": False,
    "tags": {"team": "press"},
}
TEMPLATE: Final = {"Name": "news", "Authorized": True, "Tags": [{"Key": "team", "Value": "press"}]}

Lint = Callable[[ResourceType], None]
LINTS: Final[tuple[Lint, ...]] = tuple(
    check
    for module in (test_declarations, test_coverage, test_writes, test_evidence)
    for name, check in vars(module).items()
    if name.startswith("test_") and list(inspect.signature(check).parameters) == ["spec"]
)


@pytest.fixture
def channel(monkeypatch: pytest.MonkeyPatch) -> Iterator[ResourceType]:
    """Load the guide's example as a service module and yield its type."""
    (code,) = read_blocks("docs/contributing/extending.md", "Add a resource type", "python")
    module = ModuleType("driftwarden.resources.services.ivs")
    monkeypatch.setitem(sys.modules, module.__name__, module)
    monkeypatch.setattr(registry, "list_service_modules", lambda: frozenset({"ivs"}))
    exec(compile(code, "extending.md", "exec"), vars(module))  # noqa: S102
    _clear_caches()
    yield module.CHANNEL
    _clear_caches()


def _clear_caches() -> None:
    registry._load_types.cache_clear()
    get_type_rules.cache_clear()


@pytest.mark.parametrize("lint", LINTS, ids=lambda lint: lint.__name__)
def test_example_passes_declaration_checks(lint: Lint, channel: ResourceType) -> None:
    lint(channel)


def test_unmodified_example_resource_is_clean(channel: ResourceType) -> None:
    record = ResourceState(
        logical_id="News", resource_type=channel.name, physical_id=ARN, properties=TEMPLATE
    )
    live = {"Name": "news", "Authorized": True, "LatencyMode": "LOW", "Tags": TEMPLATE["Tags"]}
    context = ComparisonContext(region="eu-west-1", account_id="111122223333", siblings={"News": record})
    assert not compare(record, TEMPLATE, live, context).changes
    (change,) = compare(record, TEMPLATE, {**live, "Authorized": False}, context).changes
    assert change.path == ("Authorized",)


def test_example_revert_sends_only_drifted_fields(channel: ResourceType) -> None:
    responses = {
        "GetChannel": {"channel": {**CHANNEL_RESPONSE, "latencyMode": "NORMAL", "tags": {"team": "web"}}}
    }
    desired = {"LatencyMode": "LOW", "Tags": TEMPLATE["Tags"]}
    assert capture_writes(make_resource_state(channel.name, ARN), responses, desired) == [
        ("UpdateChannel", {"arn": ARN, "latencyMode": "LOW"}),
        ("TagResource", {"resourceArn": ARN, "tags": {"team": "press"}}),
    ]
