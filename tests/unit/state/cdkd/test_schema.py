"""Tests for parsing valid and malformed state."""

from typing import Any

import orjson
import pytest

from driftwarden.core.errors import StateUnreadable
from driftwarden.core.model import NotComparedCause, Provenance, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.state.cdkd.schema import UNKNOWN_REGION, decode_document, read_document

REF = StackRef("Shop", "eu-west-1", SourceKind.CDKD)
ORIGIN = StateOrigin(bucket="states", key="cdkd/Shop/eu-west-1/state.json", etag='"e"')


def parse(document: Any, ref: StackRef = REF) -> StackState:
    body = document if isinstance(document, bytes) else orjson.dumps(document)
    return read_document(decode_document(body, ref, ORIGIN), ref, ORIGIN)


def make_row(**changes: Any) -> dict[str, Any]:
    return {
        "physicalId": "q",
        "resourceType": "AWS::SQS::Queue",
        "properties": {"DelaySeconds": 1},
        **changes,
    }


def test_a_record_of_the_newest_version_is_read_field_by_field() -> None:
    queue = make_row(
        observedProperties={"DelaySeconds": 2},
        attributes={"Arn": "arn"},
        provisionedBy="cc-api",
        observedBaselineRefused=True,
        noEchoLeaves=[["Tags", 0, "Value"], ["Name"]],
    )
    state = parse({"version": 11, "resources": {"Queue": queue}})
    record = state.records["Queue"]

    assert (state.ref, state.version, state.origin) == (REF, 11, ORIGIN)
    assert (record.logical_id, record.resource_type, record.physical_id) == ("Queue", "AWS::SQS::Queue", "q")
    assert (record.properties, record.cdkd_capture) == ({"DelaySeconds": 1}, {"DelaySeconds": 2})
    assert (record.attributes, record.provisioned_by) == ({"Arn": "arn"}, "cc-api")
    assert record.baseline_refused
    assert record.no_echo_leaves == (("Tags", 0, "Value"), ("Name",))


@pytest.mark.parametrize("version", range(1, 19))
def test_every_version_from_1_to_18_is_readable(version: int) -> None:
    assert parse({"version": version, "resources": {"Q": make_row()}}).version == version


def test_a_record_without_a_version_is_version_1_with_its_defaults() -> None:
    state = parse({"resources": {"Q": make_row()}})
    record = state.records["Q"]

    assert state.version == 1
    assert (record.cdkd_capture, record.provisioned_by, record.baseline_refused) == (None, "sdk", False)
    assert record.baseline == {"DelaySeconds": 1}


@pytest.mark.parametrize("version", [20, 0, -1, 999])
def test_unsupported_version_is_rejected(version: int) -> None:
    with pytest.raises(StateUnreadable) as caught:
        parse({"version": version, "resources": {}})
    assert f"version {version}," in str(caught.value)
    assert "Driftwarden is too old" in str(caught.value)


@pytest.mark.parametrize(
    "version", ["8", "hunter22", None, True, 8.5, [8], {"hunter22": 1}, 123456789012, -123456789012]
)
def test_invalid_version_is_not_echoed(version: Any) -> None:
    with pytest.raises(StateUnreadable, match="invalid version field") as caught:
        parse({"version": version, "resources": {}})
    for text in ("hunter22", "true", "8.5", "123456789012"):
        assert text not in str(caught.value)


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b'{"version": 8',
        b'{"version": NaN}',
        b'{"version": 1e999}',
        b'"\\ud800"',
        b"\xff\xfe",
        b"\xef\xbb\xbf{}",
        b"[" * 5000,
        b"null",
        b"[]",
        b"7",
    ],
)
def test_invalid_body_error_includes_s3_uri(body: bytes) -> None:
    with pytest.raises(StateUnreadable, match=r"Shop.*eu-west-1.*s3://states/cdkd/Shop/eu-west-1/state.json"):
        parse(body)


def test_empty_stack_has_no_records_or_warnings() -> None:
    state = parse({"version": 8, "resources": {}})
    assert (state.records, state.unreadable, state.warnings) == ({}, (), ())


@pytest.mark.parametrize("resources", [[], "text", 3, True, None])
def test_non_object_resources_are_unreadable(resources: Any) -> None:
    state = parse({"version": 8, "resources": resources})
    (bad,) = state.unreadable
    assert (bad.logical_id, bad.cause) == ("(resources map)", NotComparedCause.UNREADABLE_MAP)
    assert state.records == {}


def test_missing_resources_field_is_unreadable() -> None:
    (bad,) = parse({"version": 8}).unreadable
    assert bad.cause is NotComparedCause.UNREADABLE_MAP


@pytest.mark.parametrize(
    ("bad", "resource_type", "reason"),
    [
        ("text", "", "not an object"),
        ([], "", "not an object"),
        (None, "", "not an object"),
        ({"physicalId": "x", "properties": {}}, "", "no resourceType"),
        (make_row(resourceType=""), "", "no resourceType"),
        (make_row(resourceType=5), "", "resourceType is not text"),
        (make_row(properties=[]), "AWS::SQS::Queue", "properties is not an object"),
        (make_row(properties=None), "AWS::SQS::Queue", "properties is not an object"),
        ({"resourceType": "AWS::SQS::Queue"}, "AWS::SQS::Queue", "no properties"),
        (make_row(observedProperties=[]), "AWS::SQS::Queue", "observedProperties is not an object"),
        (make_row(physicalId=5), "AWS::SQS::Queue", "physicalId is not text"),
    ],
)
def test_malformed_row_does_not_affect_others(bad: Any, resource_type: str, reason: str) -> None:
    state = parse({"version": 8, "resources": {"Good": make_row(), "Bad": bad, "AlsoGood": make_row()}})
    (unreadable,) = state.unreadable

    assert list(state.records) == ["Good", "AlsoGood"]
    assert (unreadable.logical_id, unreadable.cause) == ("Bad", NotComparedCause.UNREADABLE_RECORD)
    assert unreadable.resource_type == resource_type
    assert reason in unreadable.reason


def test_the_reason_of_a_bad_row_shows_none_of_its_values() -> None:
    state = parse({"version": 8, "resources": {"Bad": make_row(properties="hunter2"), "Worse": "hunter2"}})
    assert len(state.unreadable) == 2
    assert "hunter2" not in repr(state.unreadable)


@pytest.mark.parametrize("missing", [{"physicalId": None}, {"physicalId": ""}])
def test_a_row_without_a_physical_id_stays_a_record(missing: dict[str, Any]) -> None:
    assert parse({"resources": {"Q": make_row(**missing)}}).records["Q"].physical_id == ""


@pytest.mark.parametrize(
    "leaves",
    ["Name", {"a": 1}, ["Name"], [["Name", True]], [["Name", 1.5]], [["Name", -1]], [[]], [["a"], None]],
)
def test_malformed_no_echo_leaves_count_as_absent(leaves: Any) -> None:
    state = parse({"version": 11, "resources": {"Q": make_row(noEchoLeaves=leaves)}})
    assert state.records["Q"].no_echo_leaves == ()


@pytest.mark.parametrize("value", ["true", 1, {}, None])
def test_only_true_refuses_a_baseline(value: Any) -> None:
    assert (
        not parse({"resources": {"Q": make_row(observedBaselineRefused=value)}}).records["Q"].baseline_refused
    )


def test_unknown_fields_are_ignored() -> None:
    state = parse(
        {"version": 8, "resources": {"Q": make_row(physical_id="other", future={"a": 1})}, "orphans": [1]}
    )
    assert state.records["Q"].physical_id == "q"


def test_region_mismatch_warns_without_values() -> None:
    state = parse({"version": 8, "region": "ap-south-1", "resources": {}})
    (warning,) = state.warnings
    assert "region" in warning
    assert "ap-south-1" not in warning
    assert "eu-west-1" not in warning
    assert state.ref.region == "eu-west-1"


def test_matching_region_does_not_warn() -> None:
    assert parse({"version": 8, "region": "eu-west-1", "resources": {}}).warnings == ()


def test_cross_region_reads_set_foreign_regions() -> None:
    state = parse(
        {
            "version": 8,
            "resources": {},
            "imports": [{"sourceStack": "A", "sourceRegion": "us-east-1", "exportName": "x"}],
            "outputReads": [
                {"sourceStack": "B", "sourceRegion": "eu-west-1", "outputName": "y"},
                {"sourceStack": "C", "sourceRegion": "us-west-2", "outputName": "z"},
            ],
        }
    )
    assert state.foreign_regions == {"us-east-1", "us-west-2"}


def test_read_without_region_is_local() -> None:
    state = parse({"version": 8, "resources": {}, "imports": [{"sourceStack": "A"}], "outputReads": None})
    assert state.foreign_regions == frozenset()


@pytest.mark.parametrize("imports", ["text", {"a": 1}, ["text"], [{"sourceRegion": 7}]])
def test_malformed_reads_add_unknown_region(imports: Any) -> None:
    assert parse({"version": 8, "resources": {}, "imports": imports}).foreign_regions == {UNKNOWN_REGION}


def test_a_nested_stack_knows_its_parent() -> None:
    nested = {"version": 8, "resources": {}, "parentStack": "Root", "parentLogicalId": "Child"}
    assert parse({**nested, "parentRegion": "us-east-1"}).parent == StackRef(
        "Root", "us-east-1", SourceKind.CDKD
    )
    assert parse(nested).parent == StackRef("Root", "eu-west-1", SourceKind.CDKD)
    assert parse({**nested, "parentStack": None}).parent is None


def test_control_characters_in_names_never_reach_an_error_message() -> None:
    hostile = StackRef("Sh\x1b[31mop\n\u202e", "eu\r-1", SourceKind.CDKD)
    origin = StateOrigin(bucket="b", key="cdkd/Sh\x1b\n\u2028/state.json", etag="e")
    for body in (b"{", b'{"version": "12\\u001b[0m\\n"}', b"[]"):
        with pytest.raises(StateUnreadable) as caught:
            decode_document(body, hostile, origin)
        assert str(caught.value).isprintable()
        assert "\\u001b" in str(caught.value)


@pytest.mark.parametrize(
    ("version", "minimum"), [(20, 20), (20, "18"), (20, True), (20, 0), ("20", 18), (0, 1)]
)
def test_invalid_or_unknown_min_reader_version_is_rejected(version: Any, minimum: Any) -> None:
    with pytest.raises(StateUnreadable, match="versions 1 to 19"):
        parse({"version": version, "minReaderVersion": minimum, "resources": {}})


def test_known_version_ignores_min_reader_version() -> None:
    assert parse({"version": 18, "minReaderVersion": 99, "resources": {}}).warnings == ()


@pytest.mark.parametrize(
    "value", [7, "x", [7, None, ""], {"t": 7}, {"t": {"region": "evil.com/", "versions": 7}}]
)
def test_malformed_provenance_and_marks_count_as_absent(value: Any) -> None:
    row = make_row(referenceProvenance=value, unsettledProperties=value)
    record = parse({"version": 18, "resources": {"Q": row}}).records["Q"]
    assert (record.provenance.get("t", Provenance()), record.unsettled) == (Provenance(), ())
