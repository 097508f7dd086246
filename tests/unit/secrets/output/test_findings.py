"""Masking of secrets in reported changes."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.model import ABSENT, NotComparedCause
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.fetch import ResolvedReference, UnresolvedReference
from tests.support.scanners import make_record
from tests.support.secrets.builders import build_findings

PW = "{{resolve:secretsmanager:pw}}"
USER = "{{resolve:secretsmanager:user}}"
CURRENT = "canary-current-7d1"
ROTATED = "zanary-rotated-9e2"
REFUSED = UnresolvedReference(cause=NotComparedCause.REFUSED, reason="refused")

Resolve = Callable[..., ResolvedBaseline]
MaskChange = Callable[..., Finding]
DumpText = Callable[[Any], str]


def get_sides(change: Finding) -> tuple[Any, Any]:
    return change.expected, change.live


def test_a_difference_shows_the_reference_and_a_mask(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Password": PW})
    assert get_sides(mask_change(record, ("Password",), ROTATED, pw=CURRENT)) == (PW, "***")


def test_an_embedded_reference_shows_the_recorded_text(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Url": f"db://{USER}:{PW}@host"})
    change = mask_change(record, ("Url",), f"db://ann:{ROTATED}@host", pw=CURRENT, user="ann")
    assert get_sides(change) == (f"db://{USER}:{PW}@host", "***")


@pytest.mark.parametrize("aws", [None, "", 5432, True, [], {}, ["a"], {"a": ROTATED}])
def test_any_live_value_at_secret_path_is_masked(mask_change: MaskChange, aws: Any) -> None:
    assert (
        mask_change(make_record("Test::Thing", {"Password": PW}), ("Password",), aws, pw=CURRENT).live
        == "***"
    )


def test_short_secret_is_masked_only_by_path(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Pin": PW, "Note": "x"})
    assert get_sides(mask_change(record, ("Pin",), "43", pw="42")) == (PW, "***")
    assert get_sides(mask_change(record, ("Note",), "42nd street", pw="42")) == ("x", "42nd street")


def test_removed_object_shows_its_references(mask_change: MaskChange) -> None:
    block = {"Variables": {"DB": PW, "MODE": "live"}}
    change = mask_change(make_record("Test::Thing", {"Environment": block}), ("Environment",), pw=CURRENT)
    assert get_sides(change) == (block, ABSENT)


def test_removed_plaintext_password_is_masked(mask_change: MaskChange, dump_text: DumpText) -> None:
    record = make_record(
        "Test::Thing", {"LoginProfile": {"Password": CURRENT, "PasswordResetRequired": True}}
    )
    change = mask_change(record, ("LoginProfile",), "no password")
    assert CURRENT not in dump_text(get_sides(change))


def test_object_that_changed_type_is_masked(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Environment": {"Variables": {"DB": PW}}})
    for aws in (json.dumps({"DB": ROTATED}), [ROTATED], [{"Name": "DB", "Value": ROTATED}], 5):
        assert mask_change(record, ("Environment",), aws, pw=CURRENT).live == "***"


def test_non_secret_fields_are_shown(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Environment": {"Variables": {"DB": PW, "MODE": "live"}}})
    change = mask_change(record, ("Environment",), {"Variables": {"DB": ROTATED, "MODE": "test"}}, pw=CURRENT)
    assert get_sides(change) == (
        {"Variables": {"DB": PW, "MODE": "live"}},
        {"Variables": {"DB": "***", "MODE": "test"}},
    )


def test_secret_in_reordered_string_list_is_masked(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Hosts": ["a", PW, "b"]})
    change = mask_change(record, ("Hosts",), ["b", "a", ROTATED, "new"], pw=CURRENT)
    assert get_sides(change) == (["a", PW, "b"], ["b", "a", "***", "***"])


def test_secret_in_reordered_pair_list_is_masked_by_name(mask_change: MaskChange) -> None:
    pairs = [{"Name": "DB", "Value": PW}, {"Name": "MODE", "Value": "live"}]
    live = [
        {"Name": "MODE", "Value": "test"},
        {"Name": "DB2", "Value": ROTATED},
        {"Name": "DB", "Value": ROTATED},
    ]
    change = mask_change(
        make_record("Test::Thing", {"Environment": pairs}), ("Environment",), live, pw=CURRENT
    )
    assert change.expected == pairs
    assert change.live == [
        {"Name": "MODE", "Value": "test"},
        {"Name": "DB2", "Value": "***"},
        {"Name": "DB", "Value": "***"},
    ]


def test_a_change_at_a_shifted_list_position_is_masked(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"List": [{"V": PW}, {"V": "plain"}]})
    assert mask_change(record, ("List", 1, "V"), ROTATED, pw=CURRENT).live == "***"
    assert mask_change(record, ("List", 7, "V"), ROTATED, state=ABSENT, pw=CURRENT).live == "***"
    assert mask_change(record, ("List", 7), {"V": ROTATED}, state=ABSENT, pw=CURRENT).live == {"V": "***"}


def test_sorted_state_list_is_masked(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Hosts": ["z", PW]})
    resolved_value = ["a-secret", "z"]
    change = mask_change(record, ("Hosts",), ["z", ROTATED], state=resolved_value, pw="a-secret")
    assert change.expected == ["***", "z"]
    assert change.live == ["z", "***"]


def test_lowercased_state_value_is_masked(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Name": PW, "Host": "h"})
    change = mask_change(record, ("Name",), "other", state="canary-upper-77", pw="CANARY-Upper-77")
    assert get_sides(change) == ("***", "***")


def test_json_string_and_its_fields_are_masked(mask_change: MaskChange) -> None:
    raw = json.dumps({"user": "ann", "pw": PW})
    record = make_record("Test::Thing", {"Config": raw})
    live = {"user": "bob", "pw": ROTATED}
    assert get_sides(mask_change(record, ("Config",), json.dumps(live), pw=CURRENT)) == (raw, "***")
    assert get_sides(mask_change(record, ("Config", "user"), "bob", state="ann", pw=CURRENT)) == (
        "ann",
        "***",
    )
    assert get_sides(mask_change(record, ("Config", "pw"), ROTATED, state=CURRENT, pw=CURRENT)) == (PW, "***")
    assert get_sides(mask_change(record, ("Config", "new"), ROTATED, state=ABSENT, pw=CURRENT)) == (
        ABSENT,
        "***",
    )


def test_paths_below_secret_string_are_masked(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Config": f"a={PW}"})
    assert get_sides(mask_change(record, ("Config", "a"), ROTATED, state=CURRENT, pw=CURRENT)) == (
        "***",
        "***",
    )


def test_element_without_secret_is_shown(mask_change: MaskChange) -> None:
    record = make_record(
        "Test::Thing", {"Statement": [{"Sid": "A", "Resource": "x"}, {"Sid": "B", "Resource": PW}]}
    )
    live = [{"Sid": "B", "Resource": ROTATED}, {"Sid": "A", "Resource": "y"}]
    change = mask_change(record, ("Statement",), live, pw=CURRENT)
    assert change.live == [{"Sid": "B", "Resource": "***"}, {"Sid": "A", "Resource": "y"}]


def test_a_recorded_mask_shows_masks_on_both_sides(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Value": "***", "Tags": [{"Key": "a", "Value": "***"}]})
    assert get_sides(mask_change(record, ("Value",), ROTATED)) == ("***", "***")
    change = mask_change(record, ("Tags",), [{"Key": "a", "Value": ROTATED}, {"Key": "b", "Value": ROTATED}])
    assert get_sides(change) == (
        [{"Key": "a", "Value": "***"}],
        [{"Key": "a", "Value": "***"}, {"Key": "b", "Value": "***"}],
    )


def test_no_echo_path_in_changed_list_is_masked(mask_change: MaskChange) -> None:
    record = make_record(
        "Test::Thing",
        {"List": [{"Pw": "***", "N": 1}]},
        {"List": [{"Pw": CURRENT, "N": 1}]},
        no_echo_leaves=(("List", 0, "Pw"),),
    )
    change = mask_change(record, ("List",), [{"Pw": ROTATED, "N": 2}])
    assert get_sides(change) == ([{"Pw": "***", "N": 1}], [{"Pw": "***", "N": 2}])


def test_captured_plaintext_at_reference_path_is_masked(mask_change: MaskChange, dump_text: DumpText) -> None:
    template = {"Pw": PW, "List": ["a", PW], "Env": [{"Name": "DB", "Value": PW}]}
    observed = {"Pw": CURRENT, "List": ["a", CURRENT], "Env": [{"Name": "DB", "Value": CURRENT}]}
    record = make_record("Test::Thing", template, observed)
    for path, live in (
        (("Pw",), ROTATED),
        (("List",), ["a", ROTATED]),
        (("Env",), [{"Name": "DB", "Value": ROTATED}]),
    ):
        text = dump_text(mask_change(record, path, live, pw=REFUSED))
        assert CURRENT not in text
        assert ROTATED not in text


def test_plain_text_captured_beside_references_is_masked(
    mask_change: MaskChange, dump_text: DumpText
) -> None:
    record = make_record("Test::Thing", {"List": [PW, USER]}, {"List": [PW, CURRENT]})
    text = dump_text(mask_change(record, ("List",), [CURRENT, ROTATED], pw=REFUSED, user=REFUSED))
    assert CURRENT not in text
    assert ROTATED not in text


def test_live_value_of_unresolved_reference_is_masked(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Environment": {"Variables": {"DB": PW, "MODE": "live"}}})
    change = mask_change(record, ("Environment",), {"Variables": {"DB": ROTATED}}, pw=REFUSED)
    assert get_sides(change) == ({"Variables": {"DB": PW, "MODE": "live"}}, {"Variables": {"DB": "***"}})


def test_map_with_unresolved_key_is_masked(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Labels": {PW: "v"}})
    assert mask_change(record, ("Labels", ROTATED), "v", state=ABSENT, pw=REFUSED).live == "***"


def test_a_secret_map_key_is_shown_as_its_reference(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Labels": {PW: "v", "other": "w"}})
    change = mask_change(record, ("Labels", CURRENT), "x", pw=CURRENT)
    assert (change.path, *get_sides(change)) == (("Labels", PW), "v", "x")
    change = mask_change(record, ("Labels",), {CURRENT: "x"}, pw=CURRENT)
    assert get_sides(change) == ({PW: "v", "other": "w"}, {PW: "x"})


def test_a_known_secret_is_masked_inside_other_values_keys_and_paths(
    mask_change: MaskChange, dump_text: DumpText
) -> None:
    record = make_record(
        "Test::Thing", {"Name": PW, "Policy": {"Resource": f"arn:aws:sqs:eu-west-1:1:{CURRENT}"}, "Map": {}}
    )
    change = mask_change(
        record, ("Policy",), {"Resource": f"arn:aws:sqs:eu-west-1:1:{CURRENT}-2"}, pw=CURRENT
    )
    assert get_sides(change) == (
        {"Resource": "arn:aws:sqs:eu-west-1:1:***"},
        {"Resource": "arn:aws:sqs:eu-west-1:1:***-2"},
    )
    change = mask_change(record, ("Map", f"k-{CURRENT}"), {CURRENT: [CURRENT]}, state=ABSENT, pw=CURRENT)
    assert CURRENT not in dump_text(change)


def test_common_word_secret_is_masked_only_by_path(mask_change: MaskChange) -> None:
    record = make_record(
        "Test::Thing", {"Password": "{{resolve:secretsmanager:pw}}", "Mode": "secretsmanager"}
    )
    assert mask_change(record, ("Password",), "secretsmanage", pw="secretsmanager").live == "***"
    assert mask_change(record, ("Password",), "x", pw="secretsmanager").expected == PW
    assert mask_change(record, ("Mode",), PW, pw="secretsmanager").expected == "secretsmanager"


def test_secret_within_unrecorded_reference_is_redacted(mask_change: MaskChange, dump_text: DumpText) -> None:
    record = make_record("Test::Thing", {"Password": PW, "Note": "x"})
    change = mask_change(record, ("Note",), f"{{{{resolve:secretsmanager:{CURRENT}}}}}", pw=CURRENT)
    assert CURRENT not in dump_text(change)


def test_a_string_parameter_is_shown_plainly(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Image": PW})
    assert get_sides(
        mask_change(record, ("Image",), "ami-2", pw=ResolvedReference(text="ami-1", secret=False))
    ) == (
        "ami-1",
        "ami-2",
    )


def test_long_numbers_equal_to_a_secret_are_masked(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Pin": PW, "Other": 1})
    assert mask_change(record, ("Other",), 9082734615, pw="9082734615").live == "***"
    assert mask_change(record, ("Other",), 5432, pw="5432").live == 5432


def test_absent_values_stay_absent(mask_change: MaskChange) -> None:
    record = make_record("Test::Thing", {"Password": PW, "Environment": {"Variables": {"API_KEY": "x"}}})
    assert mask_change(record, ("Password",), ABSENT, pw=CURRENT).live is ABSENT
    assert (
        mask_change(record, ("Environment", "Variables", "NEW_KEY"), "v", state=ABSENT, pw=CURRENT).expected
        is ABSENT
    )


def test_order_and_count_of_changes_are_preserved(resolve_with: Resolve) -> None:
    record = make_record("Test::Thing", {"A": 1, "B": PW})
    changes = [Difference(path=("B",), expected="x", live="y"), Difference(path=("A",), expected=1, live=2)]
    masked = build_findings(changes, resolve_with(record, pw=CURRENT), record)
    assert [change.path for change in masked] == [("B",), ("A",)]
    assert build_findings([], resolve_with(record, pw=CURRENT), record) == ()
