"""Property-based tests of comparison and normalization on arbitrary JSON."""

import copy
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from driftwarden.compare.comparison import compare
from driftwarden.core.model import ResourceState
from driftwarden.core.pairing import find_unmatched
from driftwarden.properties.canonical.arns import normalize_hosted_zone_id, normalize_log_group_arn
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import normalize_policy
from driftwarden.properties.canonical.text import (
    normalize_dns_name,
    normalize_pem,
    normalize_schedule,
    normalize_task_size,
    normalize_timestamp,
)
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.spec.networks import normalize_cidr, normalize_ip_protocol

pytestmark = pytest.mark.slow

texts = st.text(st.characters(codec="utf-8"), max_size=12)
scalars = st.one_of(texts, st.integers(-10_000, 10_000), st.booleans(), st.none())
json_values = st.recursive(
    scalars,
    lambda inner: st.one_of(st.lists(inner, max_size=4), st.dictionaries(texts, inner, max_size=4)),
    max_leaves=12,
)
property_maps = st.dictionaries(
    st.sampled_from(["Environment", "Tags", "Policies", "Name", "Other"]), json_values
)
types = st.sampled_from(
    ["AWS::Lambda::Function", "AWS::IAM::Role", "AWS::EC2::SecurityGroup", "AWS::Unheard::Of"]
)
fast_settings = settings(max_examples=150, deadline=None)


def run_comparison(resource_type: str, baseline: Any, live: Any, *, observed: bool = True) -> Any:
    record = ResourceState(
        logical_id="R",
        resource_type=resource_type,
        physical_id="r",
        properties=baseline,
        cdkd_capture=baseline if observed else None,
    )
    context = ComparisonContext(region="eu-west-1", account_id=None, siblings={"R": record})
    return compare(record, baseline, live, context)


def reverse_keys(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: reverse_keys(value[key]) for key in reversed(value)}
    return [reverse_keys(item) for item in value] if isinstance(value, list) else value


@fast_settings
@given(types, property_maps, st.booleans())
def test_identical_values_are_clean(resource_type: str, value: Any, observed: bool) -> None:
    result = run_comparison(resource_type, value, copy.deepcopy(value), observed=observed)
    assert result.changes == result.undeclared == ()


@fast_settings
@given(types, property_maps, property_maps, st.booleans())
def test_key_order_is_ignored(resource_type: str, baseline: Any, live: Any, observed: bool) -> None:
    def paths(result: Any) -> Any:
        return {change.path for change in result.changes}, {change.path for change in result.undeclared}

    original = run_comparison(resource_type, baseline, live, observed=observed)
    assert paths(original) == paths(
        run_comparison(resource_type, reverse_keys(baseline), reverse_keys(live), observed=observed)
    )


def iter_leaf_paths(value: Any, path: Any = ()) -> Any:
    if isinstance(value, dict):
        for key, item in value.items():
            yield from iter_leaf_paths(item, (*path, key))
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from iter_leaf_paths(item, (*path, index))
    else:
        yield path


readable_properties = st.dictionaries(
    st.sampled_from(["FunctionName", "Handler", "Timeout", "Layers", "Environment"]),
    st.recursive(
        st.one_of(st.text("abcxyz", min_size=1, max_size=8), st.integers(1, 999)),
        lambda inner: st.one_of(
            st.lists(inner, min_size=1, max_size=3),
            st.dictionaries(st.text("ABC", min_size=1, max_size=3), inner, min_size=1, max_size=3),
        ),
        max_leaves=8,
    ),
    min_size=1,
)


@fast_settings
@given(readable_properties, st.data(), st.booleans())
def test_any_leaf_edit_is_detected(value: Any, data: st.DataObject, observed: bool) -> None:
    path = data.draw(st.sampled_from(sorted(iter_leaf_paths(value), key=repr)))
    live = copy.deepcopy(value)
    node = live
    for step in path[:-1]:
        node = node[step]
    node[path[-1]] = f"{node[path[-1]]}-edited"
    result = run_comparison("AWS::Lambda::Function", value, live, observed=observed)
    assert {change.path[0] for change in result.changes} == {path[0]}


@fast_settings
@given(texts)
def test_string_normalizers_are_idempotent(text: str) -> None:
    for normalize in (
        normalize_dns_name,
        normalize_cidr,
        normalize_ip_protocol,
        normalize_schedule,
        normalize_timestamp,
        normalize_task_size,
        normalize_pem,
        normalize_log_group_arn,
        normalize_hosted_zone_id,
    ):
        assert normalize(normalize(text)) == normalize(text)


@fast_settings
@given(json_values)
def test_json_parsing_is_idempotent(value: Any) -> None:
    once = try_parse_json(value)
    assert isinstance(once, str) or try_parse_json(once) is once


names = st.text("ab*", min_size=1, max_size=3)
statements = st.fixed_dictionaries(
    {"Effect": st.sampled_from(["Allow", "Deny"])},
    optional={
        "Sid": st.sampled_from(["", "One"]),
        "Action": st.one_of(names, st.lists(names, max_size=3)),
        "Resource": st.one_of(names, st.lists(names, max_size=3)),
        "Principal": st.one_of(st.just("*"), st.fixed_dictionaries({"AWS": st.lists(names, max_size=2)})),
        "Condition": st.dictionaries(
            names, st.dictionaries(names, st.one_of(names, st.booleans())), max_size=2
        ),
    },
)


@fast_settings
@given(st.lists(statements, max_size=3))
def test_policy_normalization_is_idempotent(listed: Any) -> None:
    once = normalize_policy({"Version": "2012-10-17", "Statement": listed})
    assert normalize_policy(once) == once


@fast_settings
@given(st.lists(st.integers(0, 5), max_size=8), st.lists(st.integers(0, 5), max_size=8))
def test_unmatched_elements_are_the_multiset_difference(left: Any, right: Any) -> None:
    def is_equal(a: Any, b: Any) -> Any:
        return a == b

    missing, extra = find_unmatched(left, right, is_equal)
    assert sorted([*missing, *right]) == sorted([*left, *extra])
    assert not set(missing) & set(extra)


@fast_settings
@given(st.permutations(["a", "b", "ab", "abc"]))
def test_pairing_finds_a_maximum_matching(wanted: list[str]) -> None:
    covers = {"a": {"ab", "abc"}, "b": {"ab"}, "ab": {"abc", "x"}, "abc": {"x"}}
    missing, extra = find_unmatched(wanted[:3], ["ab!", "abc!", "x!"], lambda a, b: b[:-1] in covers[a])
    assert missing == extra == []
