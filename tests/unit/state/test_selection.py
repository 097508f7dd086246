"""Tests for selecting stacks by name, pattern and region."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.core.errors import StateNotFound, StateUnreadable, UsageError
from driftwarden.core.model import StackRef
from driftwarden.state import StateStore
from driftwarden.state.selection import select_stacks

WEB_EAST, WEB_WEST = StackRef("Web", "us-east-1"), StackRef("Web", "eu-west-1")
SHOP = StackRef("Shop", "us-east-1")
ALL = (SHOP, WEB_WEST, WEB_EAST)


def test_the_only_stack_is_chosen_without_a_name() -> None:
    assert select_stacks([SHOP]) == (SHOP,)


def test_several_stacks_without_a_name_are_listed() -> None:
    with pytest.raises(UsageError, match=r"Shop \(us-east-1\), Web \(eu-west-1\), Web \(us-east-1\).*--all"):
        select_stacks(ALL)


def test_all_means_every_record_of_every_region() -> None:
    assert select_stacks(ALL, all_stacks=True) == ALL


def test_all_in_one_region() -> None:
    assert select_stacks(ALL, all_stacks=True, region="eu-west-1") == (WEB_WEST,)
    with pytest.raises(StateNotFound, match=r"No stack has state in ap-south-1.*eu-west-1, us-east-1"):
        select_stacks(ALL, all_stacks=True, region="ap-south-1")


def test_names_are_deduplicated_in_order() -> None:
    assert select_stacks([SHOP, WEB_EAST], names=["Web", "Shop", "Web"]) == (WEB_EAST, SHOP)


def test_pattern_matches_in_all_regions() -> None:
    assert select_stacks(ALL, names=["W?b"]) == (WEB_WEST, WEB_EAST)
    assert select_stacks(ALL, names=["W*", "*"]) == (WEB_WEST, WEB_EAST, SHOP)
    assert select_stacks(ALL, names=["[SX]hop"], region="us-east-1") == (SHOP,)


def test_pattern_is_case_sensitive() -> None:
    with pytest.raises(StateNotFound, match=r"matches shop\*\. Did you mean: Shop\?"):
        select_stacks(ALL, names=["shop*"])


def test_pattern_in_wrong_region_lists_regions() -> None:
    with pytest.raises(StateNotFound, match=r"No stack has state in ap-south-1.*eu-west-1, us-east-1"):
        select_stacks(ALL, names=["Web*"], region="ap-south-1")


def test_names_and_all_exclude_each_other() -> None:
    with pytest.raises(UsageError, match="--all"):
        select_stacks(ALL, names=["Shop"], all_stacks=True)


def test_a_stack_in_two_regions_needs_stack_region() -> None:
    with pytest.raises(
        UsageError, match=r"Web has state in several regions: eu-west-1, us-east-1.*--stack-region"
    ):
        select_stacks(ALL, names=["Web"])
    with pytest.raises(UsageError, match="--stack-region"):
        select_stacks([WEB_EAST, WEB_WEST])
    assert select_stacks(ALL, names=["Web"], region="eu-west-1") == (WEB_WEST,)


def test_name_in_wrong_region_lists_regions() -> None:
    with pytest.raises(StateNotFound, match=r"no state in ap-south-1.*eu-west-1, us-east-1"):
        select_stacks(ALL, names=["Web"], region="ap-south-1")


def test_unknown_stack_suggests_similar_names() -> None:
    with pytest.raises(StateNotFound, match=r"no state for stack shpo\. Did you mean: Shop\?"):
        select_stacks(ALL, names=["shpo"])


def test_unknown_stack_without_similar_name_lists_stacks() -> None:
    with pytest.raises(StateNotFound, match=r"There is state for: Shop, Web\."):
        select_stacks(ALL, names=["Zzzzzzzzz"])


def test_long_listing_is_truncated() -> None:
    many = [StackRef(f"S{number:03}", "us-east-1") for number in range(300)]
    with pytest.raises(UsageError, match="and 280 more"):
        select_stacks(many)


@pytest.mark.parametrize("request_", [{}, {"all_stacks": True}, {"names": ["Shop"]}])
def test_an_empty_bucket_holds_no_stack(request_: dict[str, Any]) -> None:
    with pytest.raises(StateNotFound, match="has no stacks"):
        select_stacks([], **request_)


def test_control_characters_are_escaped() -> None:
    hostile = StackRef("We\x1b[31mb\n", "eu\u202e")
    for names in ([], ["We\x1b[31mb"], ["\x07"]):
        with pytest.raises((UsageError, StateNotFound)) as caught:
            select_stacks([hostile, SHOP], names=names)
        assert str(caught.value).isprintable()


class TestStoreSelect:
    def test_a_named_stack_is_found_without_listing_the_bucket(
        self, store: StateStore, put: Any, calls: list[tuple[str, dict[str, Any]]]
    ) -> None:
        put("Shop/us-east-1/state.json")
        put("Shopping/us-east-1/state.json")
        assert store.select(["Shop"]) == (SHOP,)
        assert [params["Prefix"] for name, params in calls if name == "ListObjectsV2"] == ["cdkd/Shop/"]

    def test_unknown_name_lists_whole_bucket(self, store: StateStore, put: Any) -> None:
        put("Shop/us-east-1/state.json")
        with pytest.raises(StateNotFound, match="Did you mean: Shop"):
            store.select(["Shop", "Shops"])

    @pytest.mark.parametrize("name", ["Shop/us-east-1", "", "../cdkd/Shop", "Shop/"])
    def test_a_path_is_not_a_name(self, store: StateStore, put: Any, name: str) -> None:
        put("Shop/us-east-1/state.json")
        with pytest.raises(StateNotFound):
            store.select([name])

    def test_all_and_none(self, store: StateStore, put: Any) -> None:
        put("Shop/us-east-1/state.json")
        assert store.select() == store.select(all_stacks=True) == (SHOP,)

    @pytest.mark.parametrize("region", [None, "us-east-1"])
    def test_legacy_state_without_region_is_selected(
        self, store: StateStore, put: Any, region: str | None
    ) -> None:
        put("Shop/state.json")
        (ref,) = store.select(["Shop"], stack_region=region)
        with pytest.raises(StateUnreadable, match="migrate"):
            store.load(ref)
