"""Which values a scan records as correct, and which of them a running deploy has not replaced yet."""

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap, Kind
from driftwarden.core.model import UNKNOWN
from driftwarden.scan.resource.result import ReconciledResource
from driftwarden.scan.snapshots.deploys.outdated_values import (
    list_outdated_paths,
    omit_outdated_values,
    was_correct,
)
from driftwarden.scan.snapshots.values.correct_values import NONE_CORRECT, build_property_key, hash_unordered
from tests.support.scan.snapshots import (
    BY_RULE,
    MONDAY,
    QUEUE,
    REFERENCE,
    ROLE,
    TIMEOUT,
    TUESDAY,
    Scan,
    make_record_with_unknowns,
)
from tests.support.scanners import make_record

FIRST, SECOND = ({"Key": key, "Value": "1"} for key in "ab")
TAGS = Difference(path=("Tags",))


def is_correct(before: Scan, item: Difference, later: Scan | None = None) -> bool:
    return was_correct(item, (later or before).result, before.build_snapshot().correct_values or {})


@pytest.mark.parametrize(
    ("scan", "expected"),
    [
        (Scan({TIMEOUT: 45}, {TIMEOUT: 45}), True),
        (Scan({}, {}), True),
        (Scan({TIMEOUT: 60}, {TIMEOUT: 45}), False),
        (Scan({}, {TIMEOUT: 45}).report(Difference(path=(TIMEOUT,), suppression=BY_RULE)), True),
        (Scan({}, {}).report(Difference(path=(TIMEOUT,))), False),
        (Scan({TIMEOUT: UNKNOWN}, {TIMEOUT: 45}), False),
        (Scan({TIMEOUT: 45}, {TIMEOUT: 45}).deny(TIMEOUT), False),
        (Scan({TIMEOUT: 45}, {TIMEOUT: 45}).change_resource(gaps=(Gap(path=()),)), True),
        (Scan({TIMEOUT: 45, "DelaySeconds": 1}, {TIMEOUT: 45, "DelaySeconds": 2}), True),
    ],
)
def test_value_is_correct_if_it_was_compared_without_a_finding(scan: Scan, *, expected: bool) -> None:
    assert is_correct(scan, Difference(path=(TIMEOUT,))) is expected


def test_empty_value_is_the_same_as_none() -> None:
    assert is_correct(Scan({}, {"Tags": []}), TAGS, Scan({}, {}))


@pytest.mark.parametrize(
    ("reported", "item", "expected"),
    [
        (
            Difference(path=("Tags", "b"), live=SECOND, parent=TAGS),
            Difference(path=("Tags", "a"), live=FIRST, parent=TAGS),
            True,
        ),
        (
            Difference(path=("Tags", "b"), live=SECOND, parent=TAGS),
            Difference(path=("Tags", "b"), live=SECOND, parent=TAGS),
            False,
        ),
        (TAGS, Difference(path=("Tags", "a"), live=FIRST, parent=TAGS), False),
    ],
)
def test_other_elements_of_an_edited_list_are_correct(
    reported: Difference, item: Difference, *, expected: bool
) -> None:
    assert is_correct(Scan({}, {"Tags": [FIRST, SECOND]}).report(reported), item) is expected


@pytest.mark.parametrize(
    ("record", "name"),
    [
        (make_record(QUEUE), "Arn"),
        (make_record("ECS::Service"), "DesiredCount"),
        (make_record(QUEUE), "Setting"),
    ],
    ids=["read-only", "scaled", "secret"],
)
def test_some_values_are_never_recorded(record: Any, name: str) -> None:
    scan = Scan(record, {name: "planted-one"}).report()
    if name == "Setting":
        scan.encoder.baseline.redactor.add_no_echo("planted-one")
    assert scan.build_snapshot().correct_values == {build_property_key(name): NONE_CORRECT}


def test_order_of_lists_and_maps_does_not_count() -> None:
    assert hash_unordered({"a": [{"b": 1, "c": 2}, 3]}) == hash_unordered({"a": [3, {"c": 2, "b": 1}]})


@pytest.mark.parametrize(("listed", "expected"), [("declared", True), ("added", False), (None, False)])
def test_child_is_correct_if_it_was_declared(listed: Any, *, expected: bool) -> None:
    additions = {("Rules", "a"): Mock(listed=listed)} if listed else {}
    scan = Scan({}, {}).change(
        children=Mock(declared={"Rules": ["declared"], "None": []}, additions=additions)
    )
    assert is_correct(scan, Difference(path=("Rules", "a"), kind=Kind.ADDITION)) is expected
    assert len(scan.build_snapshot().correct_values or {}) == 1


def test_policy_that_another_resource_attached_is_correct() -> None:
    policy = {"PolicyName": "own", "PolicyDocument": {"Statement": [{"Action": "*"}]}}
    siblings = [
        make_record_with_unknowns(
            "IAM::Policy", policy | {"Roles": ["it"]}, logical_id="Policy", physical_id="policy"
        ),
        make_record("IAM::ManagedPolicy", {"Roles": ["it"]}, logical_id="Managed", physical_id="managed"),
    ]
    role = make_record(ROLE)
    item = Difference(path=("Policies", "own"), live=policy, parent=Difference(path=("Policies",)))
    assert is_correct(Scan(role, {}, siblings=siblings), item, Scan(role, {"Policies": [policy]}))


class TestRunningDeploys:
    BEFORE = Scan(make_record(QUEUE, {TIMEOUT: 45}, deployed_at=MONDAY), {TIMEOUT: 45}).build_snapshot()

    @pytest.mark.parametrize(
        ("declared", "fields", "stored", "is_outdated"),
        [
            (60, {}, BEFORE, True),
            (60, {}, None, False),
            (60, {}, BEFORE.model_copy(update={"deployment": None}), False),
            (60, {}, BEFORE.model_copy(update={"correct_values": None}), False),
            (60, {}, Scan({TIMEOUT: 50}, {TIMEOUT: 50}).build_snapshot(), False),
            (60, {"physical_id": "new"}, BEFORE, False),
            (60, {"resolved_at": MONDAY}, BEFORE, True),
            (60, {"resolved_at": TUESDAY}, BEFORE, False),
            (45, {"resolved_at": TUESDAY}, BEFORE, True),
            (60, {"resolved_at": TUESDAY}, Scan({TIMEOUT: 45}, {TIMEOUT: 45}).build_snapshot(), True),
        ],
    )
    def test_old_value_is_outdated_until_the_deploy_replaces_it(
        self, declared: int, fields: Any, stored: Any, *, is_outdated: bool
    ) -> None:
        scan = Scan(make_record_with_unknowns(QUEUE, {TIMEOUT: declared}, **fields), {TIMEOUT: 45}).report(
            Difference(path=(TIMEOUT,))
        )
        assert bool(list_outdated_paths(scan.result, stored, scan.scanner.state, scan.origins)) is is_outdated

    def test_suppressed_value_is_not_outdated(self) -> None:
        scan = Scan({TIMEOUT: REFERENCE}, {TIMEOUT: 45}).report(
            Difference(path=(TIMEOUT,), suppression=BY_RULE)
        )
        assert not list_outdated_paths(scan.result, self.BEFORE, scan.scanner.state, scan.origins)

    @pytest.mark.parametrize(
        "other", [Difference(path=("DelaySeconds",)), Difference(path=(TIMEOUT,), suppression=BY_RULE)]
    )
    def test_result_has_a_gap_in_its_place(self, other: Difference) -> None:
        differences = (Difference(path=(TIMEOUT,)), other)
        result = replace(
            ReconciledResource.from_compared(Scan({}, {}).result),
            differences=differences,
            outdated_paths=((TIMEOUT,),),
        )
        result = omit_outdated_values(result)
        assert result.differences == (other,)
        assert [gap.path for gap in result.resource.gaps] == [(TIMEOUT,)]
