"""Resolving, comparing and masking together, as in a scan."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.compare import Context, compare
from driftwarden.model import ABSENT, Cause, Path, Record
from driftwarden.secrets import Bound, conceal
from driftwarden.secrets.resolve import Unresolved

PW = "{{resolve:secretsmanager:pw}}"
USER = "{{resolve:secretsmanager:user}}"
CURRENT, OTHER = "canary-current-1", "zanary-other-2"
REFUSED = Unresolved(cause=Cause.REFUSED, reason="refused")

Report = Callable[..., list[tuple[Path, Any, Any]]]
CONTEXT = Context(region="eu-west-1", account_id="111122223333", stack="Shop", siblings={})


@pytest.fixture
def report(make_record: Callable[..., Record], bind_to: Callable[..., Bound]) -> Report:
    """Return the masked (path, state, aws) changes between recorded and live properties."""

    def changes(recorded: Any, live: Any, **more: Any) -> list[tuple[Path, Any, Any]]:
        answers = {name: more.pop(name) for name in ("pw", "user") if name in more}
        record = make_record(recorded, recorded, **more)
        bound = bind_to(record, **answers)
        found = conceal(compare(record, bound.values, live, CONTEXT).changes, bound, record)
        return [(change.path, change.state, change.aws) for change in found]

    return changes


def test_equal_is_clean(report: Report) -> None:
    recorded = {"Password": PW, "Url": f"db://{USER}:{PW}@host", "List": ["a", PW], "Size": 1}
    live = {"Password": CURRENT, "Url": f"db://ann:{CURRENT}@host", "List": ["a", CURRENT], "Size": 1}
    assert report(recorded, live, pw=CURRENT, user="ann") == []


def test_changed_secret_is_masked_drift(report: Report) -> None:
    assert report({"Password": PW}, {"Password": OTHER}, pw=CURRENT) == [(("Password",), PW, "***")]


def test_missing_write_only_secret_is_not_drift(report: Report) -> None:
    assert report({"MasterUserPassword": PW, "Size": 1}, {"Size": 1}, pw=CURRENT) == []
    assert report({"MasterUserPassword": PW, "Size": 1}, {"Size": 1}, pw=REFUSED) == []


@pytest.mark.parametrize("answer", [CURRENT, REFUSED])
@pytest.mark.parametrize(
    ("live", "path"),
    [
        ({"Environment": {"Variables": {"B": "b"}}}, ("Environment", "Variables", "A")),
        ({"Environment": {"Variables": {"A": None, "B": "b"}}}, ("Environment", "Variables", "A")),
    ],
)
def test_a_removed_secret_is_drift(report: Report, live: Any, path: Path, answer: Any) -> None:
    recorded = {"Environment": {"Variables": {"A": PW, "B": "b"}}}
    ((found, state, aws),) = report(recorded, live, pw=answer)
    assert (found, state) == (path, PW)
    assert aws in (ABSENT, "***")


@pytest.mark.parametrize("placeholder", [{"Variables": {}}, {}, {"Variables": None}, None])
@pytest.mark.parametrize("recorded", [PW, "***"])
def test_empty_object_does_not_hide_removed_secret(report: Report, placeholder: Any, recorded: str) -> None:
    leaves = (("Environment", "Variables", "A"),) if recorded == "***" else ()
    block = {"Environment": {"Variables": {"A": recorded}}}
    assert report(block, {"Environment": placeholder}, pw=CURRENT, no_echo_leaves=leaves)


def test_a_removed_tag_whose_value_is_a_secret_is_drift(report: Report) -> None:
    tags = [{"Key": "team", "Value": "shop"}, {"Key": "pin", "Value": PW}]
    for answer in (CURRENT, REFUSED):
        ((path, state, _),) = report({"Tags": tags}, {"Tags": tags[:1]}, pw=answer)
        assert (path, state) == (("Tags",), tags)
    pairs = {"team": "shop", "pin": PW}
    assert report({"Tags": pairs}, {"Tags": {"team": "shop"}}, pw=REFUSED)


def test_removed_object_is_drift(report: Report) -> None:
    block = {"Variables": {"A": PW}}
    assert report({"Environment": block, "Size": 1}, {"Size": 1}, pw=CURRENT) == [
        (("Environment",), block, ABSENT)
    ]


@pytest.mark.parametrize("live", [OTHER, CURRENT, ABSENT])
def test_unresolved_reference_is_skipped(report: Report, live: Any) -> None:
    aws = {"Size": 2} if live is ABSENT else {"Password": live, "Size": 2}
    assert report({"Password": PW, "Size": 1}, aws, pw=REFUSED) == [(("Size",), 1, 2)]


def test_unresolved_reference_in_list_is_skipped(report: Report) -> None:
    pairs = [{"Name": "DB", "Value": PW}, {"Name": "MODE", "Value": "live"}]
    live = [{"Name": "DB", "Value": OTHER}, {"Name": "MODE", "Value": "live"}]
    assert (
        report(
            {"Environment": pairs, "List": ["a", PW]}, {"Environment": live, "List": ["a", OTHER]}, pw=REFUSED
        )
        == []
    )


def test_recorded_mask_is_drift_with_both_sides_masked(report: Report) -> None:
    assert report({"Value": "***"}, {"Value": OTHER}) == [(("Value",), "***", "***")]


def test_no_echo_path_never_drifts(report: Report) -> None:
    assert (
        report({"Value": "***", "Size": 1}, {"Value": OTHER, "Size": 1}, no_echo_leaves=(("Value",),)) == []
    )


def test_secret_in_reordered_list_is_masked(report: Report, as_text: Callable[[Any], str]) -> None:
    recorded = {"Environment": [{"Name": "DB", "Value": PW}, {"Name": "MODE", "Value": "live"}]}
    live = {"Environment": [{"Name": "MODE", "Value": "test"}, {"Name": "DB", "Value": OTHER}]}
    found = report(recorded, live, pw=CURRENT)
    assert found
    assert CURRENT not in as_text(found)
    assert OTHER not in as_text(found)


def test_numeric_secret_is_compared_as_string(report: Report) -> None:
    assert report({"Port": PW}, {"Port": "5432"}, pw="5432") == []
