"""Tests that messages about malformed state never contain its values."""

from typing import Any

import pytest

from driftwarden.core.errors import StateError
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.state.cdkd.store import StateStore
from tests.support.state.bucket import Put

pytestmark = pytest.mark.slow

PLANTED = "tr0ub4dor-and-3"
FORMS: tuple[Any, ...] = (PLANTED, [PLANTED], {PLANTED: PLANTED}, [{"sourceRegion": PLANTED}], [[PLANTED]])

STACK_FIELDS = (
    "version", "stackName", "region", "resources", "outputs", "imports", "outputReads", "exportNames",
    "parentStack", "parentLogicalId", "parentRegion", "lastModified", "orphans",
)  # fmt: skip
RESOURCE_FIELDS = (
    "physicalId", "properties", "observedProperties", "attributes", "dependencies", "metadata",
    "provisionedBy", "observedBaselineRefused", "noEchoLeaves", "noEchoAttributeNames",
)  # fmt: skip


def collect_messages(store: StateStore, region: str) -> list[str]:
    """Return all errors and warnings from loading the stack."""
    try:
        state = store.load(StackRef("Shop", region, SourceKind.CDKD))
    except StateError as error:
        return [str(error)]
    return [*state.warnings, *(row.reason for row in state.unreadable)]


@pytest.mark.sampled(3)
@pytest.mark.parametrize("key", STACK_FIELDS)
def test_stack_field_is_not_echoed(store: StateStore, put: Put, key: str) -> None:
    for value in FORMS:
        body = {"version": 8, "region": "us-east-1", "resources": {}, "parentStack": "Root", key: value}
        for object_key in ("Shop/us-east-1/state.json", "Shop/state.json"):
            put(object_key, body)
            assert PLANTED not in "".join(collect_messages(store, "us-east-1"))
            assert all(PLANTED not in ref.region for ref in store.list_stacks())


@pytest.mark.parametrize("key", RESOURCE_FIELDS)
def test_resource_field_is_not_echoed(store: StateStore, put: Put, key: str) -> None:
    for value in FORMS:
        row = {"physicalId": "q", "resourceType": "AWS::SQS::Queue", "properties": {}, key: value}
        put("Shop/us-east-1/state.json", resources={"Q": row})
        assert PLANTED not in "".join(collect_messages(store, "us-east-1"))


@pytest.mark.parametrize("row", FORMS)
def test_malformed_resource_is_not_echoed(store: StateStore, put: Put, row: Any) -> None:
    put("Shop/us-east-1/state.json", resources={"Q": row})
    (text,) = collect_messages(store, "us-east-1")
    assert text
    assert PLANTED not in text


@pytest.mark.parametrize("body", [f'{{"version": {PLANTED}', f'"{PLANTED}"', f'{{"a": "{PLANTED}\n"}}'])
def test_invalid_json_is_not_echoed(store: StateStore, put: Put, body: str) -> None:
    put("Shop/us-east-1/state.json", body.encode())
    (text,) = collect_messages(store, "us-east-1")
    assert PLANTED not in text
