"""Masking a live value whose shape differs from the recorded one."""

from typing import Any

import pytest

from driftwarden.core.model import ABSENT
from driftwarden.secrets.by_path.mask import (
    FULL_MASK,
    SecretMask,
    apply_mask,
    build_list_mask,
    get_mask_at,
    get_nested_value,
    merge_masks,
)
from tests.support.tables import table

VALUE = SecretMask(fields={"Value": FULL_MASK})
NAMED = build_list_mask([({"Name": "a"}, VALUE), ({"Name": "b", "Id": 0}, None)])
TEXTS = build_list_mask([("secret", FULL_MASK), ("plain", None)])
ALL_SECRET = build_list_mask([("plain", FULL_MASK)])


@table(
    "mask, value, shown",
    {
        "field in another case": (VALUE, {"value": "a"}, {"value": "***"}),
        "empty value": (VALUE, "", ""),
        "map for a list": (TEXTS, {"a": "b"}, "***"),
        "text for a list": (TEXTS, "ab", "***"),
        "recorded elements": (TEXTS, ["plain", "secret"], ["plain", "***"]),
        "list without secrets": (build_list_mask([("plain", None)]), "a", "a"),
        "text among named elements": (NAMED, ["a"], ["***"]),
        "malformed name": (NAMED, [{"Name": [], "Value": "a"}], [{"Name": [], "Value": "***"}]),
        "secret name": (
            build_list_mask(
                [({"Name": "***"}, SecretMask(fields={"Name": FULL_MASK})), ({"Name": "b"}, None)]
            ),
            [{"Name": "b", "Size": 1}],
            [{"Name": "***", "Size": 1}],
        ),
    },
)
def test_masked_value(mask: SecretMask | None, value: Any, shown: Any) -> None:
    assert apply_mask(value, mask) == shown


@table(
    "first, second, value, shown",
    {
        "whole value and a field": (FULL_MASK, VALUE, {"Name": "a"}, "***"),
        "list and map": (TEXTS, VALUE, ["plain"], ["plain"]),
        "element that is secret in one list": (TEXTS, ALL_SECRET, ["plain"], ["***"]),
    },
)
def test_merged_masks(first: SecretMask, second: SecretMask, value: Any, shown: Any) -> None:
    assert apply_mask(value, merge_masks(first, second)) == shown
    assert apply_mask(value, merge_masks(second, first)) == shown


@table(
    "mask, key, expected",
    {
        "secret element": (NAMED, "a", VALUE),
        "plain element": (NAMED, "b", None),
        "index that equals an id": (NAMED, 0, VALUE),
        "unnamed elements": (TEXTS, "a", FULL_MASK),
    },
)
def test_mask_of_an_element(mask: SecretMask, key: str | int, expected: SecretMask | None) -> None:
    assert get_mask_at(mask, (key,)) == expected


@pytest.mark.parametrize(("value", "key"), [(5, 0), (["a"], "a"), (["a"], 1)])
def test_path_that_does_not_fit_has_no_value(value: Any, key: str | int) -> None:
    assert get_nested_value(value, (key,)) is ABSENT


def test_only_elements_without_a_secret_are_safe() -> None:
    assert build_list_mask([("plain", None)]) is None
    mask = build_list_mask([("secret", FULL_MASK), ("plain", None)])
    assert apply_mask(["secret", "plain"], mask) == ["***", "plain"]


def test_index_into_a_recorded_map_is_masked() -> None:
    assert get_mask_at(VALUE, (0,)) == FULL_MASK
