"""Converters between API values and CloudFormation properties."""

from datetime import UTC, datetime, timedelta, timezone

import pytest
from hypothesis import given
from hypothesis import strategies as st

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.converters import (
    Converter,
    capitalize_keys,
    convert_fields,
    drop_empty_result,
    flag,
    iso_time,
    json_document,
    map_items,
    non_empty,
    number,
    pick,
    pick_with_defaults,
    pluck,
    rename_fields,
    tag_list,
    tag_map,
    to_request_value,
    wrap_in,
)
from driftwarden.resources.spec.networks import normalize_ip_protocol
from driftwarden.resources.spec.sorting import build_collation_key, sort_by


@pytest.mark.parametrize(
    ("response", "expected"), [("45", 45), (45, 45), ("1.5", 1.5), ("0", 0), ("soon", ABSENT), ("", ABSENT)]
)
def test_parses_number_or_returns_absent(response: object, expected: object) -> None:
    assert number(response) == expected


@given(st.integers(min_value=-(2**53), max_value=2**53))
def test_number_round_trips(value: int) -> None:
    assert number.read(number.write(value)) == value


@pytest.mark.parametrize(
    ("response", "expected"), [("true", True), ("false", False), (True, True), (False, False)]
)
def test_a_flag_is_true_only_for_true(response: object, expected: bool) -> None:
    assert flag(response) is expected
    assert flag.read(flag.write(expected)) is expected


def test_parses_json_and_keeps_invalid_text() -> None:
    assert json_document('{"Version": "2012-10-17"}') == {"Version": "2012-10-17"}
    assert json_document("not json") == "not json"
    assert json_document({"already": "parsed"}) == {"already": "parsed"}


@pytest.mark.parametrize(
    "tags",
    [
        [
            {"Key": "env", "Value": "prod"},
            {"Key": "Team", "Value": "x"},
            {"Key": "aws:cdk:path", "Value": "p"},
        ],
        [{"key": "Team", "value": "x"}, {"key": "env", "value": "prod"}],
        [{"TagKey": "env", "TagValue": "prod"}, {"TagKey": "Team", "TagValue": "x"}],
        {"env": "prod", "Team": "x", "aws:cloudformation:stack-name": "s", "": "nameless"},
    ],
)
def test_tag_formats_normalize_to_sorted_user_tags(tags: object) -> None:
    assert tag_list(tags) == [{"Key": "Team", "Value": "x"}, {"Key": "env", "Value": "prod"}]
    assert tag_map(tags) == {"Team": "x", "env": "prod"}


def test_a_tag_without_a_value_has_an_empty_one() -> None:
    assert tag_list([{"Key": "flag"}]) == [{"Key": "flag", "Value": ""}]


@pytest.mark.parametrize("empty", ["", [], {}])
def test_empty_value_is_absent(empty: object) -> None:
    assert non_empty()(empty) is ABSENT
    assert non_empty(json_document)("[1]") == [1]


def test_zero_and_false_are_not_empty() -> None:
    assert non_empty()(0) == 0
    assert non_empty()(False) is False


def test_pick_renames_converts_and_omits_fields() -> None:
    read = pick("Region", KmsKey="KeyId", Size=("SizeText", number))
    response = {"Region": "eu-west-1", "KeyId": "k", "SizeText": "7", "Status": "InSync", "Nothing": None}
    assert read(response) == {"Region": "eu-west-1", "KmsKey": "k", "Size": 7}
    assert read({"SizeText": "many"}) == {}


def test_composed_converters_round_trip() -> None:
    size = pick("Region", KmsKey="KeyId", Size=("SizeText", drop_empty_result(number)))
    both = pick(
        Mode=("Mode", wrap_in("Value")),
        Sizes=("Sizes", map_items(size)),
        Rest=("Rest", convert_fields(N=number)),
    )
    response = {
        "Mode": "on",
        "Sizes": [{"Region": "eu-west-1", "KeyId": "k", "SizeText": "7"}],
        "Rest": {"N": "1", "M": "2"},
    }
    properties = {
        "Mode": {"Value": "on"},
        "Sizes": [{"Region": "eu-west-1", "KmsKey": "k", "Size": 7}],
        "Rest": {"N": 1, "M": "2"},
    }
    assert both(response) == properties
    assert to_request_value(both, properties) == response
    assert to_request_value(pick_with_defaults({"A": []}, "B"), {"A": [1], "B": None, "C": 3}) == {"A": [1]}


def test_one_way_part_makes_converter_read_only() -> None:
    one_way = pluck("Arn")
    for converter in (
        pick(Layers=("Layers", one_way)),
        map_items(one_way),
        drop_empty_result(one_way),
        convert_fields(Layers=one_way),
    ):
        assert not isinstance(converter, Converter)


def test_pluck_extracts_field_from_each_element() -> None:
    assert pluck("GroupId")([{"GroupId": "sg-1", "GroupName": "a"}, {"GroupName": "b"}]) == ["sg-1"]
    assert map_items(number)(["1", "2"]) == [1, 2]


def test_rename_fields_round_trips() -> None:
    names = rename_fields({"ID": "Id"})
    assert names({"ID": "rule", "Status": "Enabled"}) == {"Id": "rule", "Status": "Enabled"}
    assert names.write({"Id": "rule", "Status": "Enabled"}) == {"ID": "rule", "Status": "Enabled"}


def test_capitalize_keys_preserves_user_maps() -> None:
    shape = capitalize_keys("options")
    response = {"logDriver": "awslogs", "options": {"awslogs-group": "g"}, "list": [{"name": "n"}]}
    expected = {"LogDriver": "awslogs", "Options": {"awslogs-group": "g"}, "List": [{"Name": "n"}]}
    assert shape(response) == expected
    assert shape.write(expected) == response


def test_formats_time_as_utc_with_milliseconds() -> None:
    timestamp = datetime(2024, 1, 2, 5, 4, 5, 6000, tzinfo=timezone(timedelta(hours=2)))
    assert iso_time(timestamp) == "2024-01-02T03:04:05.006Z"
    assert iso_time(datetime(2024, 1, 2, tzinfo=UTC)) == "2024-01-02T00:00:00.000Z"
    assert iso_time("2024-01-02T03:04:05Z") == "2024-01-02T03:04:05Z"


def test_collation_order() -> None:
    assert sorted(["Team", "env", "a1", "a.b", "Env"], key=build_collation_key) == [
        "a.b",
        "a1",
        "env",
        "Env",
        "Team",
    ]
    assert sort_by("Key")([{"Key": "b"}, {"Key": "A"}]) == [{"Key": "A"}, {"Key": "b"}]


@pytest.mark.parametrize(
    ("written", "expected"), [("6", "tcp"), ("TCP", "tcp"), ("58", "icmpv6"), ("50", "50"), ("-1", "-1")]
)
def test_normalizes_ip_protocol(written: str, expected: str) -> None:
    assert normalize_ip_protocol(written) == expected
