"""Pairing the elements of two lists gives the results of trying every pair."""

from itertools import permutations
from random import Random
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from driftwarden.core.model import UNKNOWN, SecretText
from driftwarden.core.pairing import (
    ListIndex,
    MatchKeys,
    diff_lists,
    find_unmatched,
    has_partners,
    pair_matching,
    pair_versions,
)


@pytest.mark.parametrize(
    ("state", "aws", "removed", "added"),
    [
        ([1, 2], [2, 3], [1], [3]),
        ([{"a": 1}], [{"a": 1}, {"a": 2}], [], [{"a": 2}]),
        ([1, 1], [1], [1], []),
        ([1, 2], [2, 1], [], []),
        ([], [], [], []),
    ],
)
def test_returns_removed_and_added_elements(
    state: list[Any], aws: list[Any], removed: list[Any], added: list[Any]
) -> None:
    assert diff_lists(state, aws) == (removed, added)


@given(st.lists(st.integers(0, 5)), st.lists(st.integers(0, 5)))
def test_applying_diff_yields_live_list(state: list[int], aws: list[int]) -> None:
    removed, added = diff_lists(state, aws)
    for element in removed:
        state = [*state]
        state.remove(element)
    assert sorted([*state, *added]) == sorted(aws)


_VALUES = st.recursive(
    st.sampled_from([0, 1, 1.0, True, False, None, "1", "a", "A b", SecretText("a"), UNKNOWN]),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.sampled_from("xy"), inner),
    max_leaves=4,
)


@given(st.lists(_VALUES, min_size=5, max_size=12), _VALUES)
def test_index_has_what_the_list_has_and_offers_each_element_once(elements: list[Any], value: Any) -> None:
    index = ListIndex(elements)
    assert (value in index) == (value in elements)
    assert sorted(index.iter_candidates(value)) == list(range(len(elements)))


@pytest.mark.parametrize(
    ("first", "second"),
    [(1, True), (1, 1.0), ("a", SecretText("a")), ({"a": 1, "b": [2]}, {"b": [2.0], "a": True})],
)
def test_values_that_python_calls_equal_are_paired(first: Any, second: Any) -> None:
    assert diff_lists([first], [second]) == ([], [])


def test_elements_that_differ_only_deep_inside_are_not_paired() -> None:
    first: Any = 1
    second: Any = 2
    for _ in range(50):
        first, second = [first], [second]
    assert diff_lists([first], [second]) == ([first], [second])


@given(st.sets(st.tuples(st.sampled_from("abcdef"), st.sampled_from("uvwxyz")), max_size=14))
def test_as_many_elements_are_paired_as_in_the_best_of_all_orders(matching: set[tuple[str, str]]) -> None:
    def matches(first: str, second: str) -> bool:
        return (first, second) in matching

    best = max(sum(map(matches, "abcdef", order)) for order in permutations("uvwxyz"))
    missing, extra = find_unmatched("abcdef", "uvwxyz", matches)
    assert len(missing) == len(extra) == 6 - best
    assert has_partners("abcdef", "uvwxyz", matches) == (best == 6)


def test_partner_that_looks_least_alike_is_found() -> None:
    second = [*(f"shared {number}" for number in range(50)), "other"]
    assert has_partners(["shared"], second, lambda _, element: element == "other")


def test_check_stops_at_the_first_element_without_a_partner() -> None:
    tried = set()

    def matches(first: int, _second: int) -> bool:
        tried.add(first)
        return False

    assert not has_partners(range(100), range(100, 200), matches)
    assert tried == {0}


def test_versions_are_paired_by_equality_then_equivalence_then_similarity() -> None:
    old = ["a", "b", "cat", "dog"]
    new = ["cut", "B", "a", "eel"]

    def rate(first: int, second: int) -> float:
        return len({*old[first]} & {*new[second]})

    pairs = pair_versions(old, new, lambda first, second: old[first] == new[second].lower(), rate)
    assert pairs == {0: 2, 1: 1, 2: 0}


def build_rules(seed: int, length: int) -> tuple[list[dict[str, Any]], list[dict[str, Any]]]:
    """Return declared and live rules. Half are edited, and AWS returns the others in its own form."""
    random = Random(seed)  # noqa: S311
    declared, live = [], []
    for number in range(length):
        port = random.choice([443, 443, 5432, 8000 + number])
        network = f"10.{number // 256}.{number % 256}"
        cidr = random.choices([f"{network}.0/24", f"{network}.7/24", UNKNOWN], [20, 4, 1])[0]
        declared.append({"port": str(port), "cidr": cidr})
        edit = random.choice([{}, {}, {"port": 22}, {"cidr": f"172.{network[3:]}.0/24"}])
        live.append({"port": port, "cidr": f"{network}.0/24", **edit})
    random.shuffle(live)
    return declared, live


def is_same_rule(declared: dict[str, Any], live: dict[str, Any]) -> bool:
    is_same_range = declared["cidr"] is UNKNOWN or declared["cidr"].replace(".7/", ".0/") == live["cidr"]
    return is_same_range and declared["port"] == str(live["port"])


def get_rule_keys(rule: dict[str, Any]) -> dict[str, str]:
    keys = {"port": str(rule["port"])}
    if rule["cidr"] is not UNKNOWN:
        keys["cidr"] = rule["cidr"].replace(".7/", ".0/")
    return keys


def count_best_pairs(first, second, matches):
    """Find the size of a maximum matching by trying every pair, with no index."""
    owners = {}

    def claim(item, seen):
        for index, other in enumerate(second):
            if index not in seen and matches(item, other):
                seen.add(index)
                if index not in owners or claim(owners[index], seen):
                    owners[index] = item
                    return True
        return False

    return sum(claim(item, set()) for item in first)


@pytest.mark.parametrize("keys", [None, MatchKeys(get_rule_keys, get_rule_keys)])
@pytest.mark.parametrize("seed", range(3))
def test_long_list_with_many_edits_gets_as_many_pairs_as_by_brute_force(seed, keys):
    declared, live = build_rules(seed, 200)
    pairs = pair_matching(declared, live, is_same_rule, keys)
    assert all(is_same_rule(declared[old], live[new]) for old, new in pairs.items())
    assert len(set(pairs.values())) == len(pairs) == count_best_pairs(declared, live, is_same_rule)

    index = ListIndex(declared, keys)
    for rule in live:
        assert index.has_match(rule, is_same_rule) == any(is_same_rule(item, rule) for item in declared)


@pytest.mark.parametrize("seed", range(20))
def test_partners_that_share_no_value_are_found_after_many_failed_searches(seed):
    random = Random(seed)  # noqa: S311
    first, second = range(120), range(1000, 1120)
    matching = {(random.choice(first[60:]), random.choice(second[60:])) for _ in range(130)}

    def matches(old, new):
        return (old, new) in matching

    pairs = pair_matching(first, second, matches)
    assert all(matches(first[old], second[new]) for old, new in pairs.items())
    assert len(set(pairs.values())) == len(pairs) == count_best_pairs(first, second, matches)

    index = ListIndex(first)
    assert {new for new in second if index.has_match(new, matches)} == {new for _, new in matching}


def test_elements_with_different_keys_are_not_compared() -> None:
    def fail(*pair):
        pytest.fail(f"{pair} were compared")

    keys = MatchKeys(lambda item: {"name": item}, lambda item: {"name": item.lower()})
    old, new = ([f"{prefix}-{number}" for number in range(500)] for prefix in ("old", "NEW"))
    assert find_unmatched(old, new, fail, keys) == (old, new)
    index = ListIndex(old, keys)
    assert not any(index.has_match(item, fail) for item in new)
    assert list(index.iter_elements("OLD-7")) == ["old-7"]
