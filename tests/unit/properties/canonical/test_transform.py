"""Evaluation of `propertyTransform` expressions from registry schemas."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from driftwarden.core.model import ABSENT, UNKNOWN, SecretText
from driftwarden.properties.canonical.transform import matches_transform


@pytest.mark.parametrize("live", [ABSENT, None])
def test_missing_value_never_matches(live: object) -> None:
    assert not matches_transform(["Missing"], {"Name": "x"}, live)


def test_result_is_not_treated_as_a_regex() -> None:
    assert not matches_transform(['$join([Version, ".*"])'], {"Version": "8.0"}, "8.0.45")


def test_failing_expression_does_not_match() -> None:
    for expression in ("$split(Name, '/')[", "$number(Name)", "$nonsense(Name)"):
        assert not matches_transform([expression], {"Name": {"a": 1}}, "x")


def test_unknown_and_secret_values_are_excluded() -> None:
    assert not matches_transform(["$lowercase(Name)"], {"Name": SecretText("ABC")}, "abc")
    assert not matches_transform(["$lowercase(Name)"], {"Name": UNKNOWN}, "abc")


def test_evaluation_is_thread_safe() -> None:
    names = [f"Name{number}" for number in range(200)]
    with ThreadPoolExecutor(8) as pool:
        results = pool.map(
            lambda name: matches_transform(["$lowercase(Name)"], {"Name": name}, name.lower()), names
        )
    assert all(results)


def test_first_evaluation_keeps_the_recursion_limit() -> None:
    script = (
        "import sys; from driftwarden.properties.canonical.transform import matches_transform; "
        "limit = sys.getrecursionlimit(); "
        "assert matches_transform(['$lowercase(Name)'], {'Name': 'A'}, 'a'); "
        "assert sys.getrecursionlimit() == limit"
    )
    subprocess.run([sys.executable, "-c", script], check=True)
