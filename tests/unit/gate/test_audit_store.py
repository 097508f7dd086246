"""Storing and finding the gate's documents."""

import pytest

from driftwarden.core.errors import AlreadyDecided, GateError, PlanMismatch, UnknownPlan
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.keys import build_decision_key, build_plan_key, build_vote_key
from tests.support.gate.builders import (
    RUN_FIELDS,
    make_decision,
    make_document,
    make_request,
    make_step,
)
from tests.support.reports.memory_bucket import MemoryBucket
from tests.support.tables import table

PLAN = make_document(make_step())
PLAN_KEY = build_plan_key(PLAN.plan.ref, PLAN.plan_id)
PLAN_ID = RUN_FIELDS["plan_id"]
DECISION_KEY = build_decision_key(PLAN_ID, 1)
LATE = make_decision(execution="late", decided_by="eve")


@pytest.fixture
def bucket() -> MemoryBucket:
    return MemoryBucket()


@pytest.fixture
def store(bucket: MemoryBucket) -> AuditStore:
    return AuditStore(bucket)


@table(
    "objects, message",
    {
        "missing": ({}, "There is no plan"),
        "corrupt": ({PLAN_KEY: b"{"}, "is not a valid document"),
        "newer": ({PLAN_KEY: b'{"schemaVersion": 99}'}, "by a newer version"),
    },
)
def test_unusable_plan(
    bucket: MemoryBucket, store: AuditStore, objects: dict[str, bytes], message: str
) -> None:
    bucket.objects.update(objects)
    with pytest.raises(GateError, match=message):
        store.get_plan(PLAN.plan.ref, PLAN.plan_id)


@table(
    "prefix, message",
    {
        "empty": ("", "There is no plan"),
        "unknown": ("c", "There is no plan"),
        "ambiguous": ("a", "2 plan ids start"),
        "unreadable": ("aa", "There is no plan"),
    },
)
def test_prefix_finds_no_plan(bucket: MemoryBucket, store: AuditStore, prefix: str, message: str) -> None:
    bucket.objects = {"plans/aa.json": b"", "plans/ab.json": b""}
    bucket.denied = {"plans/aa.json"}
    with pytest.raises(UnknownPlan, match=message):
        store.find_plan(prefix)


def test_unreadable_request_is_not_called_unknown(bucket: MemoryBucket, store: AuditStore) -> None:
    store.put_approval(make_request())
    assert store.list_approvals(PLAN_ID) == [make_request()]
    bucket.denied.update(bucket.objects)
    with pytest.raises(PlanMismatch, match="could not be read"):
        store.list_approvals(PLAN_ID)


def test_short_id_must_name_one_plan(bucket: MemoryBucket, store: AuditStore) -> None:
    short_id = PLAN_ID[:12]
    assert store.expand_plan_id(short_id) == short_id
    store.put_approval(make_request())
    assert store.expand_plan_id(short_id) == PLAN_ID
    bucket.objects[f"approvals/{PLAN_ID}0/1.json"] = b""
    with pytest.raises(UnknownPlan, match="Several plan ids"):
        store.expand_plan_id(short_id)
    assert store.expand_plan_id(PLAN_ID) == PLAN_ID


def test_new_decision_is_not_read_back(bucket: MemoryBucket, store: AuditStore) -> None:
    bucket.denied.add(DECISION_KEY)
    assert store.put_decision(LATE) == LATE


def test_counted_vote_gets_the_stored_decision(store: AuditStore) -> None:
    first = store.put_decision(make_decision(votes=["late"]))
    assert store.put_decision(LATE) == first


@table("denied, message", {"readable": (set(), "by bob"), "unreadable": ({DECISION_KEY}, "already decided")})
def test_first_decision_stands(
    bucket: MemoryBucket, store: AuditStore, denied: set[str], message: str
) -> None:
    store.put_decision(make_decision())
    bucket.denied = denied
    with pytest.raises(AlreadyDecided, match=message):
        store.put_decision(LATE)
    with pytest.raises(AlreadyDecided, match=message):
        store.replace_forged_decision(LATE, "an earlier ETag")


def test_malformed_vote_is_not_counted(bucket: MemoryBucket, store: AuditStore) -> None:
    store.put_vote(LATE)
    bucket.objects[build_vote_key(PLAN_ID, 1, "forged")] = b"{}"
    assert store.list_votes(PLAN_ID, 1) == [LATE]
