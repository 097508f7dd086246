"""The shape and escaping of `--json` output."""

import json
import sys
import unicodedata
from collections.abc import Callable
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap, GapCause
from driftwarden.core.formatting.safe_json import MAX_DEPTH, dumps
from driftwarden.core.model import UNKNOWN, NotComparedCause, Outcome, SecretText
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.reports.formats.cdkd import build_stack_object
from tests.support.reports.builders import ScannedResource, as_ignored, as_undeclared, make_report

Factory = Callable[..., ScannedResource]


def _serialize(*findings: ScannedResource, warnings: tuple[str, ...] = ()) -> dict[str, Any]:
    stack = build_stack_object(
        make_report(*findings, ref=StackRef("Shop", "us-east-1", SourceKind.CDKD), warnings=warnings)
    )
    return {name: group for name, group in stack.items() if name != "severities"}


def test_every_group_has_its_documented_entry(finding: Factory) -> None:
    change = Difference(path=("Versioning", "Status"), expected="Enabled", live="Suspended")
    assert _serialize(
        finding(Outcome.DRIFTED, "B", changes=(change,)),
        finding(Outcome.CLEAN, "C"),
        finding(
            Outcome.NOT_COMPARED,
            "F",
            cause=NotComparedCause.REFUSED,
            references_unresolved=True,
            reason="why",
        ),
        finding(Outcome.NOT_SUPPORTED, "N", reason="nothing reads it"),
        finding(Outcome.SKIPPED, "S"),
        finding(Outcome.DELETED, "T"),
        finding(
            Outcome.CLEAN,
            "V",
            gaps=(
                Gap(path=("Value",), cause=GapCause.MASKED),
                Gap(path=("Tags", 0, "Value"), cause=GapCause.MASKED),
            ),
        ),
        warnings=("look here",),
    ) == {
        "stack": "Shop",
        "region": "us-east-1",
        "drifted": [
            {
                "logicalId": "B",
                "type": "AWS::S3::Bucket",
                "referencesUnresolved": False,
                "changes": [{"path": "Versioning.Status", "stateValue": "Enabled", "awsValue": "Suspended"}],
            }
        ],
        "deleted": [{"logicalId": "T", "type": "AWS::S3::Bucket"}],
        "clean": [
            {"logicalId": "C", "type": "AWS::S3::Bucket", "referencesUnresolved": False},
        ],
        "notSupported": [{"logicalId": "N", "type": "AWS::S3::Bucket"}],
        "skipped": [{"logicalId": "S", "type": "AWS::S3::Bucket"}],
        "notCompared": [
            {
                "logicalId": "F",
                "type": "AWS::S3::Bucket",
                "referencesUnresolved": True,
                "cause": "refused",
            },
            {"logicalId": "T", "type": "AWS::S3::Bucket", "referencesUnresolved": False, "cause": "deleted"},
        ],
        "masked": [{"logicalId": "V", "type": "AWS::S3::Bucket", "paths": ["Value", "Tags[0].Value"]}],
        "warnings": ["look here", "F (AWS::S3::Bucket): why"],
    }


def test_elements_are_joined_into_their_list(finding: Factory) -> None:
    changes = tuple(Difference(path=("Tags", key), live="1") for key in "ab")
    (entry,) = _serialize(finding(Outcome.DRIFTED, changes=changes, lists={("Tags",): ([], ["a", "b"])}))[
        "drifted"
    ]
    assert entry["changes"] == [{"path": "Tags", "stateValue": [], "awsValue": ["a", "b"]}]


def test_empty_optional_groups_are_omitted() -> None:
    assert _serialize() == {
        "stack": "Shop",
        "region": "us-east-1",
        "drifted": [],
        "deleted": [],
        "clean": [],
        "notSupported": [],
        "skipped": [],
        "notCompared": [],
    }


def test_undeclared_and_ignored_changes_have_own_groups(finding: Factory) -> None:
    change = Difference(path=("Policies",), live=["Admin"])
    serialized = _serialize(
        finding(Outcome.CLEAN, "A", changes=(as_undeclared(change),)),
        finding(Outcome.CLEAN, "I", changes=(as_ignored(change, reason="autoscaled"),)),
    )
    assert serialized["appeared"] == [
        {
            "logicalId": "A",
            "type": "AWS::S3::Bucket",
            "changes": [{"path": "Policies", "awsValue": ["Admin"]}],
        }
    ]
    assert serialized["ignored"] == [
        {
            "logicalId": "I",
            "type": "AWS::S3::Bucket",
            "changes": [{"path": "Policies", "awsValue": ["Admin"], "reason": "autoscaled"}],
        }
    ]


@pytest.mark.parametrize(
    ("change", "entry"),
    [
        (Difference(path=("P",), expected=1), {"path": "P", "stateValue": 1}),
        (Difference(path=("P",), live=1), {"path": "P", "awsValue": 1}),
        (
            Difference(path=("P",), expected=None, live=False),
            {"path": "P", "stateValue": None, "awsValue": False},
        ),
    ],
)
def test_absent_side_is_omitted_and_null_is_kept(
    finding: Factory, change: Difference, entry: dict[str, Any]
) -> None:
    assert _serialize(finding(Outcome.DRIFTED, changes=(change,)))["drifted"][0]["changes"] == [entry]


def test_a_drifted_resource_that_was_compared_in_part_is_in_both_groups(finding: Factory) -> None:
    serialized = _serialize(
        finding(
            Outcome.DRIFTED,
            changes=(Difference(path=("P",), live=1),),
            cause=NotComparedCause.REFUSED,
            references_unresolved=True,
        )
    )
    assert [
        entry["referencesUnresolved"] for entry in (serialized["drifted"] + serialized["notCompared"])
    ] == [
        True,
        True,
    ]


@pytest.mark.parametrize("indent", [False, True])
def test_no_invisible_character_survives_in_the_text(indent: bool) -> None:
    hostile = "".join(
        char
        for char in map(chr, range(sys.maxunicode + 1))
        if unicodedata.category(char) in {"Cc", "Cf", "Zl", "Zp"}
    )
    text = dumps({hostile: [hostile]}, indent=indent).decode()
    assert not set(text) & set(hostile) - {"\n"}
    assert json.loads(text) == {hostile: [hostile]}


def test_readable_letters_of_any_script_stay_readable() -> None:
    assert dumps({"name": "Größe 大きさ"}).decode() == '{"name":"Größe 大きさ"}'


class _Opaque:
    def __repr__(self) -> str:
        return "canary-in-a-repr"


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (SecretText("canary"), '"***"'),
        ({SecretText("canary"): 1}, '{"***":1}'),
        (UNKNOWN, '"<Marker>"'),
        (_Opaque(), '"<_Opaque>"'),
        ({_Opaque(): 1}, '{"<_Opaque>":1}'),
        (b"\x00\x01", '"AAE="'),
        (datetime(2025, 1, 31, tzinfo=UTC), '"2025-01-31T00:00:00+00:00"'),
        (Decimal("1.5"), "1.5"),
        (float("nan"), '"nan"'),
        (float("-inf"), '"-inf"'),
        (2**62, str(2**62)),
        (2**5_000, '"<integer of 5001 bits>"'),
        ({1: "one"}, '{"1":"one"}'),
        ({"b", "a"}, '["a","b"]'),
        ("half \ud83d a pair", '"half ? a pair"'),
    ],
)
def test_non_json_values_become_safe_strings(value: Any, text: str) -> None:
    assert dumps(value).decode() == text


def test_deep_nesting_is_truncated() -> None:
    value: Any = "bottom"
    for _ in range(5_000):
        value = [value]
    text = dumps(value).decode()
    assert text == "[" * MAX_DEPTH + f'"<nested deeper than {MAX_DEPTH} levels>"' + "]" * MAX_DEPTH


def test_large_value_is_not_truncated() -> None:
    value = {"Body": "x" * 5_000_000}
    assert json.loads(dumps(value)) == value


JSON = st.recursive(
    st.none()
    | st.booleans()
    | st.integers(-(2**63) + 1, 2**63 - 1)
    | st.floats(allow_nan=False, allow_infinity=False)
    | st.text(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner),
)


@pytest.mark.slow
@settings(max_examples=50, deadline=None)
@given(JSON, st.booleans())
def test_json_values_round_trip(value: Any, indent: bool) -> None:
    assert json.loads(dumps(value, indent=indent)) == value
