"""Matching names and construct paths with stacks and resources."""

import pytest

from driftwarden.core.construct_paths import find_logical_id, is_construct_path, matches_stack
from driftwarden.core.errors import UsageError
from driftwarden.core.stacks import SourceKind, StackRef

PATHS = {
    "Jobs1A2B3C4D": "Prod/Shop/Jobs/Resource",
    "JobsPolicy5E6F7A8B": "Prod/Shop/Jobs/Policy/Resource",
    "Plain": "",
}


@pytest.mark.parametrize("name", ["Jobs1A2B3C4D", "Jobs", "Prod/Shop/Jobs", "Prod/Shop/Jobs/Resource"])
def test_resource_is_found_by_each_of_its_names(name: str) -> None:
    assert find_logical_id(name, PATHS) == "Jobs1A2B3C4D"


@pytest.mark.parametrize("name", ["", "Prod/Shop", "Prod/Shop/Job", "Dev/Shop/Jobs"])
def test_unknown_name_is_returned_unchanged(name: str) -> None:
    assert find_logical_id(name, PATHS) == name


def test_ambiguous_name_lists_the_resources() -> None:
    with pytest.raises(UsageError, match="Jobs00000000, Jobs1A2B3C4D"):
        find_logical_id("Jobs", PATHS | {"Jobs00000000": ""})


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("shop-prod", True),
        ("shop-*", True),
        ("Prod/Shop", True),
        ("Prod/*/Jobs", True),
        ("Prod/Sho", False),
        ("Dev/Shop", False),
    ],
)
def test_filter_matches_ancestors_and_whole_path_segments(name: str, expected: bool) -> None:
    assert (
        matches_stack(name, StackRef("shop-prod~Data", "us-east-1", SourceKind.CDKD), PATHS.values())
        is expected
    )


@pytest.mark.parametrize(
    "name", ["Shop", "arn:aws:cloudformation:us-east-1:1:stack/Shop/1", "Group:Tags.a/b"]
)
def test_other_arguments_are_not_construct_paths(name: str) -> None:
    assert not is_construct_path(name)
