"""What a snapshot records about a deploy, and how later scans update it."""

from typing import Any

import pytest

from driftwarden.core.code_check import CodeCheck
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind
from driftwarden.core.model import ABSENT
from driftwarden.core.stacks import StateOrigin
from driftwarden.scan.snapshots.deploys.absorbed import mark_absorbed, restore_absorbed
from driftwarden.scan.snapshots.origin import Origin, OriginKind
from driftwarden.scan.snapshots.storage.document import (
    DeploySnapshot,
    RecordedOrigin,
    ResourceSnapshot,
    UnresolvedSnapshot,
)
from driftwarden.scan.snapshots.values.deploy_snapshots import (
    build_stamp,
    follow_resources,
    identify_resource,
    merge_values,
    replace_undeclared_value,
    select_paths,
)
from driftwarden.scan.snapshots.values.redeclared import (
    exclude_open_finding,
    record_open_finding,
    restore_open_elements,
)
from driftwarden.scan.snapshots.values.updates import (
    follow_deploy,
    follow_stack_tags,
    forget_values,
    record_code,
    record_ended_acceptances,
    record_origins,
    update_read_formats,
)
from driftwarden.secrets.output.declaration_hashes import hash_value
from tests.support.scan.snapshots import BY_RULE, MONDAY, NOW, QUEUE, REFERENCE, TIMEOUT, TUESDAY, Scan
from tests.support.scanners import make_record

ORIGIN = StateOrigin(etag="1")
HASH = "sha256:" + "0" * 64
TAG = {"Key": "a", "Value": "1"}


def describe(observed: Any = None, **fields: Any) -> DeploySnapshot:
    return DeploySnapshot(
        **{"state_etag": "1", "identity": "1", "declarations": {}, "undeclared_values": observed, **fields}
    )


def wrap(deployed: DeploySnapshot | None = None, **fields: Any) -> ResourceSnapshot:
    return ResourceSnapshot(first_read_at=NOW, deployment=deployed, **fields)


def get_undeclared_values(snapshot: ResourceSnapshot) -> Any:
    return snapshot.deployment and snapshot.deployment.undeclared_values


class TestStamps:
    def test_time_identifies_a_deploy_of_cloudformation(self) -> None:
        first, second = (
            build_stamp(make_record(QUEUE, deployed_at=time), ORIGIN) for time in (MONDAY, TUESDAY)
        )
        assert second.is_updated_since(first)
        assert not first.model_copy(update={"state_etag": "2"}).may_be_updated_since(first)
        assert not first.model_copy(update={"revision": "2"}).is_updated_since(first)

    @pytest.mark.parametrize(
        ("name", "stack_arn", "is_replaced"),
        [("QueueName", "", True), (TIMEOUT, "", False), ("QueueName", "arn", False)],
    )
    def test_only_cdkd_replaces_a_resource_under_the_same_id(
        self, name: str, stack_arn: str, *, is_replaced: bool
    ) -> None:
        identities = {
            identify_resource(make_record(QUEUE, {name: value}), StateOrigin(etag="1", stack_arn=stack_arn))
            for value in "ab"
        }
        assert (len(identities) == 2) is is_replaced

    def test_snapshot_follows_an_imported_resource(self) -> None:
        scan = Scan({}, {})
        stored = {"Old": scan.build_snapshot(), "Unread": wrap()}
        assert follow_resources(stored, scan.scanner.state) == {**stored, "It": stored["Old"]}

    def test_snapshot_stays_with_one_of_two_equal_resources(self) -> None:
        scan = Scan({}, {}, siblings=[make_record(QUEUE, logical_id="Twin")])
        assert list(follow_resources({"It": scan.build_snapshot()}, scan.scanner.state)) == ["It"]

    @pytest.mark.parametrize(
        ("provisioned_by", "captured"), [("sdk", {"Map": {}}), ("cc-api", {"Map": {"a": 1}})]
    )
    def test_declared_objects_are_stored_only_for_cloud_control(
        self, provisioned_by: str, captured: Any
    ) -> None:
        values = {"Map": {"a": 1}, TIMEOUT: 1}
        record = make_record(QUEUE, values, values, provisioned_by=provisioned_by)
        assert Scan(record, values).describe_deployment().undeclared_values == captured

    def test_only_the_names_that_cdkd_captured_are_recorded(self) -> None:
        record = make_record(QUEUE, {"A": 1, "B": 1}, {"A": 1})
        assert Scan(record, {"A": 1}).describe_deployment().baseline_names == ("A",)

    @pytest.mark.parametrize(
        ("fields", "marks"),
        [
            ({}, (False, False)),
            ({"state_etag": "2"}, (True, False)),
            ({"state_etag": "2", "revision": "2"}, (True, True)),
        ],
    )
    def test_deploy_marks_the_unknown_values(self, fields: Any, marks: Any) -> None:
        entry = UnresolvedSnapshot(expected="", last_seen="", since=NOW, declaration="")
        snapshot = follow_deploy(
            wrap(unresolved={"1": entry}), describe(), describe(**fields), make_record(QUEUE)
        )
        assert (snapshot.unresolved["1"].is_unverified, snapshot.unresolved["1"].follows_update) == marks

    def test_deploy_keeps_the_reasons_of_the_values_that_are_still_watched(self) -> None:
        entry = UnresolvedSnapshot(expected="", last_seen="", since=NOW, declaration="")
        origins = tuple(RecordedOrigin(path=(name,), is_adopted=True, reason="", at=NOW) for name in "ABC")
        snapshot = wrap(unresolved={hash_value(("B",)): entry}, origins=origins)
        assert (
            follow_deploy(snapshot, describe(), describe({"A": 1}), make_record(QUEUE)).origins == origins[:2]
        )


@pytest.mark.parametrize(
    ("kind", "reported", "expected"),
    [
        (OriginKind.DEPLOY, [], [True]),
        (OriginKind.DEPLOY, [Difference(path=("A",))], []),
        (OriginKind.DEPLOY, [Difference(path=("A",), suppression=BY_RULE)], [True]),
        (OriginKind.EDIT, [Difference(path=("A",))], [False]),
        (OriginKind.EDIT, [], []),
    ],
)
def test_stored_reason_agrees_with_the_report(kind: OriginKind, reported: Any, expected: list[bool]) -> None:
    snapshot = wrap(origins=(RecordedOrigin(path=("A",), is_adopted=True, reason="old", at=NOW),))
    snapshot = record_origins(
        snapshot, {("A",): Origin(kind, "new")}, Scan({}, {}).report(*reported).result, NOW
    )
    assert [(entry.is_adopted, entry.reason) for entry in snapshot.origins] == [
        (flag, "new") for flag in expected
    ]


@pytest.mark.parametrize(
    ("path", "by_cdkd", "expected"),
    [(("A",), None, {"A": "***"}), (("A",), {"A": 1}, {"A": 1}), (("B", "c"), None, {"A": 1})],
)
def test_value_of_an_unproven_finding_is_forgotten(path: Any, by_cdkd: Any, expected: Any) -> None:
    assert (
        get_undeclared_values(
            forget_values(wrap(describe({"A": 1})), [path], make_record(QUEUE, {}, by_cdkd))
        )
        == expected
    )


def test_resource_without_undeclared_values_has_nothing_to_update() -> None:
    check = CodeCheck(declaration="", expected_hash="a")
    assert (
        forget_values(wrap(), [("A",)], make_record(QUEUE))
        == record_ended_acceptances(wrap(), ["1"])
        == wrap()
    )
    assert record_code(wrap(), check) == wrap(code=check)


@pytest.mark.parametrize(
    ("observed", "expected_hash", "expected"),
    [
        ({"CodeSha256": "a"}, "b", {"CodeSha256": "b"}),
        ({"CodeSha256": "a"}, "", {"CodeSha256": "a"}),
        ({"A": 1}, "b", {"A": 1}),
        (None, "b", None),
    ],
)
def test_hash_of_the_templates_code_replaces_the_stored_one(
    observed: Any, expected_hash: str, expected: Any
) -> None:
    assert (
        get_undeclared_values(
            record_code(wrap(describe(observed)), CodeCheck(declaration="", expected_hash=expected_hash))
        )
        == expected
    )


@pytest.mark.parametrize(("stack_tags", "declared"), [({"a": "1"}, {"Tags": [TAG]}), ({}, {})])
def test_lost_tag_is_expected_while_the_stack_has_it(stack_tags: Any, declared: Any) -> None:
    _, record = follow_stack_tags(
        wrap(stack_tags=(("Tags", "a"),)), make_record(QUEUE, stack_tags=stack_tags), {}
    )
    assert record.properties == declared


@pytest.mark.parametrize(
    ("formats", "by_cdkd", "expected"),
    [
        ({"A": 9}, None, {"A": 2, "B": 1}),
        ({"*": 9}, None, {"A": 2, "B": 2, "C": 2}),
        ({"A": 9}, {"A": 1}, {"A": 1, "B": 1}),
    ],
)
def test_only_the_scanners_values_in_another_format_are_read_again(
    formats: Any, by_cdkd: Any, expected: Any
) -> None:
    old = describe({"A": 1, "B": 1}, read_formats=formats)
    record = make_record("Lightsail::Bucket", {}, by_cdkd)
    assert update_read_formats(old, [], dict.fromkeys("ABC", 2), record).undeclared_values == expected


def test_selected_paths_keep_their_parents() -> None:
    values = {"A": {"b": 1, "c": 2}, "B": [1], "C": 1, "D": {"e": 1}, "E": {"f": 1}}
    assert select_paths(values, [("A", "b"), ("B", 0), ("D",)]) == {"A": {"b": 1}, "B": [1], "D": {"e": 1}}


@pytest.mark.parametrize(
    ("new", "old", "merged"),
    [({"b": 1}, {"c": 2}, {"b": 1, "c": 2}), ({"b": 1}, {}, {}), ({"b": 1}, 2, 2), (1, {"c": 2}, {"c": 2})],
)
def test_old_values_win_a_merge(new: Any, old: Any, merged: Any) -> None:
    assert merge_values({"A": new}, {"A": old}) == {"A": merged}


def test_element_is_replaced_in_its_declared_list() -> None:
    other = {"Key": "b", "Value": "1"}
    encoder = Scan({"Tags": [TAG, other]}, {}).encoder
    captured = replace_undeclared_value({"A": 1}, ("Tags", "a"), TAG | {"Value": "2"}, encoder)
    assert sorted(captured["Tags"], key=str) == [TAG | {"Value": "2"}, other]
    assert captured["A"] == 1


class TestOpenFindings:
    @pytest.mark.parametrize(("expected", "stored"), [(1, 1), ([1], None), ("planted-one", None)])
    def test_only_a_plain_expected_value_is_stored(self, expected: Any, stored: Any) -> None:
        encoder = Scan({"A": REFERENCE}, {"A": "planted-one"}).encoder
        path = ("A" if isinstance(expected, str) else "B",)
        assert (
            record_open_finding(path, Difference(path=path, expected=expected, live=2), encoder).expected
            == stored
        )

    @pytest.mark.parametrize(
        ("path", "was", "edit", "captured", "expected"),
        [
            (("A",), [1], [1, 2], [1, 2, 3], [1, 3]),
            (("A",), 1, 2, 3, 3),
            (("QueueName",), "a", "b", "b", "a"),
            (("QueueName",), ABSENT, "b", "b", ABSENT),
            (("QueueName",), "a", "", "", ""),
            (("QueueName",), 1, {"b": 2}, {"b": 2}, ABSENT),
            ((TIMEOUT,), 45, 60, 60, 30),
        ],
    )
    def test_reported_value_is_not_expected_after_a_deploy(
        self, path: Any, was: Any, edit: Any, captured: Any, expected: Any
    ) -> None:
        encoder = Scan(make_record(QUEUE, {}, {path[0]: captured}), {}).encoder
        finding = record_open_finding(path, Difference(path=path, expected=was, live=edit), encoder)
        assert exclude_open_finding(finding, captured, encoder) == expected

    def test_reported_map_entry_is_expected_to_go(self) -> None:
        path = ("Environment", "Variables", "A")
        record = make_record("Lambda::Function", {}, {"Environment": {"Variables": {"A": ""}}})
        encoder = Scan(record, {}).encoder
        finding = record_open_finding(path, Difference(path=path, live=""), encoder)
        assert exclude_open_finding(finding, "", encoder) is ABSENT

    @pytest.mark.parametrize(
        ("earlier", "edit", "captured", "expected"),
        [(1, 2, 2, 1), (1, 2, 3, 3), ([1, 4], [2, 4], [2, 3, 4], [3, 4, 1]), ([1], [2], [3], [3])],
    )
    def test_edit_of_a_declared_list_is_undone(
        self, earlier: Any, edit: Any, captured: Any, expected: Any
    ) -> None:
        encoder = Scan({}, {}).encoder
        finding = record_open_finding(("A",), Difference(path=("A",), expected=earlier, live=edit), encoder)
        assert restore_open_elements(finding, captured, earlier, encoder) == expected


class TestAbsorbedEdits:
    @pytest.mark.parametrize(
        ("declared", "observed", "stored", "expected", "is_from_template"),
        [
            ({}, None, {"A": 1}, None, False),
            ({}, {"A": 2}, {"A": 1}, {"A": 1}, False),
            ({}, {"A": 2}, {}, {}, False),
            ({"A": 3}, {"A": 2}, {"A": 1}, {"A": 1}, False),
            ({"A": 1}, {"A": 2}, {"A": 1}, {"A": 1}, True),
            ({"A": [1]}, {"A": [2]}, {"A": [1]}, {"A": [1]}, False),
            ({}, {"A": 2}, {"A": REFERENCE}, {"A": 5}, False),
            ({}, {"A": 2}, {"A": {REFERENCE: 1}}, {"A": 2}, False),
        ],
    )
    def test_earlier_value_replaces_cdkds(
        self, declared: Any, observed: Any, stored: Any, expected: Any, *, is_from_template: bool
    ) -> None:
        scan = Scan(make_record(QUEUE, declared, observed), {"A": 5})
        record = restore_absorbed(describe(stored), [("A",)], scan.result, scan.encoder)
        assert (record.cdkd_capture, bool(record.template_paths)) == (expected, is_from_template)

    @pytest.mark.parametrize(
        ("item", "fields"),
        [
            (
                Difference(path=("A",), expected=1),
                {"expected_from": ExpectedFrom.SNAPSHOT, "revertible": True, "seen_as_drift": False},
            ),
            (
                Difference(path=("A",), expected=HASH),
                {"expected_from": ExpectedFrom.SNAPSHOT, "revertible": False},
            ),
            (Difference(path=("A",), suppression=BY_RULE), {"expected_from": ExpectedFrom.NONE}),
            (
                Difference(path=("B",), kind=Kind.TEMPLATE_MISMATCH),
                {"expected_from": ExpectedFrom.NONE, "seen_as_drift": True},
            ),
        ],
    )
    def test_difference_names_the_snapshot_as_its_source(self, item: Difference, fields: Any) -> None:
        marked = mark_absorbed(
            item, describe(absorbed_paths=(("A",),)), [("A",), ("B",)], NOW, Scan({}, {}).encoder
        )
        assert {name: getattr(marked, name) for name in fields} == fields
