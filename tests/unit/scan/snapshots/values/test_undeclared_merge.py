"""Which live values are stored, and which of their changes are no edit."""

from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.model import UNKNOWN
from driftwarden.properties.rules.properties import get_root_context
from driftwarden.scan.snapshots.values.undeclared_comparison import UndeclaredComparison
from driftwarden.scan.snapshots.values.undeclared_merge import UndeclaredMerger
from driftwarden.scan.snapshots.values.undeclared_values import read_undeclared_values
from tests.support.scan.snapshots import (
    BUCKET,
    BY_OTHER_STACK,
    FUNCTION,
    QUEUE,
    ROLE,
    TIMEOUT,
    Scan,
    make_record_with_unknowns,
)
from tests.support.scanners import make_record

POLICY = {"Statement": [{"Effect": "Allow", "Action": "a:b", "Resource": "c"}]}
TAGS = {"Tags": [{"Key": "a", "Value": "1"}]}
ALIAS = {"KmsMasterKeyId": "alias/orders"}
KEY = {"KmsMasterKeyId": "arn:aws:kms:us-east-1:111122223333:key/11111111-2222-3333-4444-555555555555"}
OTHER_KEY = {"KmsMasterKeyId": KEY["KmsMasterKeyId"].replace("2222-", "6666-")}
BALANCER = "AWS::ElasticLoadBalancingV2::LoadBalancer"


def list_attributes(**values: str) -> dict[str, Any]:
    return {"LoadBalancerAttributes": [{"Key": key, "Value": value} for key, value in values.items()]}


@pytest.mark.parametrize(
    ("record", "live", "captured"),
    [
        (make_record(QUEUE, {"A": 1}), {"A": 1, "B": 2, "Arn": "a", **TAGS}, {"B": 2}),
        (make_record(QUEUE, {}, {"A": 1}), {"A": 1, "B": 2}, {"B": 2}),
        (make_record_with_unknowns(QUEUE, {"A": POLICY}), {"A": POLICY | {"Id": "a"}}, {}),
        (
            make_record_with_unknowns(QUEUE, {"A": 1, "B": UNKNOWN}),
            {"A": UNKNOWN, "B": 1},
            {"A": UNKNOWN, "B": UNKNOWN},
        ),
        (make_record(QUEUE, {"A": {"b": 1}, "B": "{}"}), {"A": "{}", "B": {"c": 1}}, {}),
        (make_record(QUEUE, {"A": [{"b": 1}], "B": [1]}), {"A": [{"b": 1}], "B": [2]}, {}),
        (make_record(QUEUE, {"A": [{"b": 1}]}), {"A": [{"b": 1, "c": 2}]}, {"A": [{"b": 1, "c": 2}]}),
        (make_record_with_unknowns(QUEUE, ALIAS), KEY, KEY),
        (make_record(ROLE), {"ManagedPolicyArns": ["a"]}, {}),
        (
            make_record(ROLE, {"Policies": [{"PolicyName": "a"}]}),
            {"Policies": [{"PolicyName": "b"}]},
            {"Policies": [{"PolicyName": "b"}]},
        ),
        (
            make_record(FUNCTION),
            {"Environment": {"Variables": {"LastModified": "1"}}},
            {"Environment": {"Variables": {"LastModified": "1"}}},
        ),
    ],
)
def test_snapshot_has_the_editable_values_that_no_template_determines(
    record: Any, live: Any, captured: Any
) -> None:
    assert read_undeclared_values(Scan(record, {}).change(live=live).result, record) == captured


@pytest.mark.parametrize(
    ("kind", "declared", "stored", "live", "is_adopted"),
    [
        (QUEUE, {}, {"A": 1}, {"A": 2}, False),
        (QUEUE, {}, {"A": 1}, {"A": UNKNOWN}, False),
        (QUEUE, {"A": 1}, {"A": 1}, {"A": UNKNOWN}, False),
        (QUEUE, {}, {"A": "***"}, {"A": 2}, True),
        (QUEUE, {}, {"Arn": "a"}, {"Arn": "b"}, True),
        (QUEUE, {}, TAGS, {"Tags": []}, True),
        (QUEUE, {"A": 1}, {"A": 1}, {"A": 2}, True),
        (QUEUE, {"A": "{}"}, {"A": {"b": 1}}, {"A": {"b": 2}}, True),
        (QUEUE, {"A": {}}, {"A": {"b": 1}}, {"A": "text"}, True),
        (QUEUE, {"A": [{"b": 1}]}, {"A": "text"}, {"A": [{"b": 1}]}, True),
        (QUEUE, ALIAS, KEY, OTHER_KEY, False),
        (QUEUE, {}, {"A": 1}, {"A": {"b": []}}, False),
        (QUEUE, {}, {"A": {"b": 1}}, {"A": 1}, False),
        (QUEUE, {}, {"A": {"b": 1}}, {"A": {"b": 1, "c": []}}, True),
        (QUEUE, {}, {"QueueName": ""}, {"QueueName": "a"}, True),
        (QUEUE, {}, {"QueueName": "a"}, {"QueueName": "b"}, False),
        (QUEUE, {}, {"KmsMasterKeyId": ""}, {"KmsMasterKeyId": "a"}, False),
        (QUEUE, {}, {}, {"QueueName": "a"}, True),
        (QUEUE, {}, {}, {"KmsMasterKeyId": ""}, True),
        (QUEUE, {}, {}, {"KmsMasterKeyId": "a"}, False),
        (QUEUE, {}, {}, {TIMEOUT: 30}, True),
        (QUEUE, {}, {}, {TIMEOUT: 60}, False),
        (QUEUE, {}, {}, {"RedrivePolicy": {"maxReceiveCount": 1}}, False),
        (
            BUCKET,
            {},
            {},
            {"NotificationConfiguration": {"EventBridgeConfiguration": {"EventBridgeEnabled": True}}},
            False,
        ),
        (
            BALANCER,
            list_attributes(a="1"),
            list_attributes(a="1", b="1"),
            list_attributes(a="1", b="2"),
            False,
        ),
        (BALANCER, list_attributes(a="1"), list_attributes(b="1"), list_attributes(b="1", a="1"), True),
        (BALANCER, list_attributes(a="1"), list_attributes(a="1", b="1"), list_attributes(b="1"), True),
        (QUEUE, {"A": [{"b": 1}]}, {"A": [{"b": 1}, {"b": 2}]}, {"A": [{"b": 1}, {"b": 3}]}, True),
        (QUEUE, {"A": [{"b": 1}]}, {"A": [{"b": 1, "c": 1}]}, {"A": [{"b": 1, "c": 2}]}, False),
    ],
)
def test_change_is_adopted_only_if_no_person_made_it_or_the_template_judges_it(
    kind: str, declared: Any, stored: Any, live: Any, *, is_adopted: bool
) -> None:
    scan = Scan(make_record_with_unknowns(kind, declared), {})
    merger = UndeclaredMerger(scan.record, live, scan.encoder, scan.scanner.context, makes_assumptions=True)
    assert merger.merge(get_root_context(kind), stored, live, declared) == (live if is_adopted else stored)


def compare(scan: Scan, stored: Any) -> UndeclaredComparison:
    return UndeclaredComparison(
        stored, scan.record, scan.result, scan.encoder, scan.scanner.context, is_adopted=lambda _: True
    )


@pytest.mark.parametrize(
    ("by_cdkd", "live", "item", "expected"),
    [
        (None, {"A": 1}, Difference(path=("A",)), {"A": "***"}),
        (None, {"A": 2}, Difference(path=("A",)), {"A": 1}),
        (None, {"A": 1}, Difference(path=("A", "b", "c")), {"A": "***"}),
        (None, {"A": 1}, Difference(path=("B",)), {"A": 1}),
        (None, {"A": 1}, Difference(path=()), {"A": 1}),
        (None, {"A": 1}, Difference(path=("A",), kind=Kind.ADDITION), {"A": 1}),
        (
            None,
            {"A": 1},
            Difference(path=("A", "b"), parent=Difference(path=("A",)), suppression=BY_OTHER_STACK),
            {"A": 1},
        ),
        (None, {"A": 1}, Difference(path=("A", "b"), parent=Difference(path=("A",))), {"A": "***"}),
        (None, {"A": 1}, Difference(path=("A",), suppression=BY_OTHER_STACK), {"A": "***"}),
        (
            None,
            {"A": 1},
            Difference(
                path=("A", "b"), expected=1, parent=Difference(path=("A",)), suppression=BY_OTHER_STACK
            ),
            {"A": "***"},
        ),
        ({"A": 1}, {"A": 2}, Difference(path=("A",)), {"A": 1}),
    ],
)
def test_reported_value_never_becomes_expected(
    by_cdkd: Any, live: Any, item: Difference, expected: Any
) -> None:
    assert (
        compare(Scan(make_record(QUEUE, {}, by_cdkd), live).report(item), {"A": 1}).update_undeclared_values()
        == expected
    )


def test_only_the_values_that_are_as_stored_are_called_equal() -> None:
    live = {"A": {"b": 1, "c": 2}, "B": [1, 2], "C": {}, "D": [], "E": [1], "F": UNKNOWN}
    stored = {"A": {"b": 1, "c": 3}, "B": [2], "C": {}, "D": [], "E": 1, "F": "***"}
    decisions = compare(Scan({}, live), stored).iter_decisions(stored)
    assert [item.path for item in decisions] == [("A", "b"), ("B", 1), ("C",), ("D",)]
