"""Releases before 0.5.0 kept withdrawn acceptances in the stored object."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.core.errors import StateError
from driftwarden.core.model import StackRef
from driftwarden.state import StateStore
from tests.support.state.bucket import Put

SHOP = StackRef("Shop", "us-east-1")
TIME = "2026-01-01T00:00:00Z"


def put_accepted_queue(put: Put, **fields: Any) -> None:
    queue = {"resourceType": "AWS::SQS::Queue", "physicalId": "jobs", "properties": {}}
    put("Shop/us-east-1/state.json", resources={"Queue": queue})
    entry = {"path": ["DelaySeconds"], "acceptedBy": "ana", "acceptedAt": TIME, "declarationDigest": "0"}
    document = {"schemaVersion": 2, "resources": {"Queue": [entry | fields]}}
    put("_driftwarden/acceptances/Shop/us-east-1.json", document)


def test_withdrawn_entry_is_an_error_and_never_an_acceptance(store: StateStore, put: Put) -> None:
    put_accepted_queue(put, value=9, withdrawnAt=TIME)

    state = store.load(SHOP)

    assert not state.acceptances
    assert "is outdated" in state.acceptances_error
    assert "Accept the values again" in state.acceptances_error
    with pytest.raises(StateError, match="is outdated"):
        store.control.load_acceptances(SHOP)


def test_next_write_does_not_bring_a_withdrawn_entry_back(store: StateStore, put: Put) -> None:
    put_accepted_queue(put, value=9, withdrawnAt=TIME)

    store.control.add_acceptances(SHOP, "", {})

    assert store.control.load_acceptances(SHOP).resources == {}


@pytest.mark.parametrize("fields", [{"withdrawnAt": ""}, {"value": {"withdrawnAt": TIME}}])
def test_entry_that_was_not_withdrawn_is_loaded(store: StateStore, put: Put, fields: dict[str, Any]) -> None:
    put_accepted_queue(put, **fields)

    assert len(store.load(SHOP).acceptances["Queue"]) == 1
