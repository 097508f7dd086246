"""Resolving, comparing and masking together, as in a scan."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.compare.comparison import compare
from driftwarden.core.model import ABSENT, NotComparedCause, PropertyPath
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.fetch import UnresolvedReference
from tests.support.scanners import make_record
from tests.support.secrets.builders import build_findings

PW = "{{resolve:secretsmanager:pw}}"
USER = "{{resolve:secretsmanager:user}}"
CURRENT, OTHER = "canary-current-1", "zanary-other-2"
REFUSED = UnresolvedReference(cause=NotComparedCause.REFUSED, reason="refused")

Report = Callable[..., list[tuple[PropertyPath, Any, Any]]]
CONTEXT = ComparisonContext(region="eu-west-1", account_id="111122223333", stack="Shop", siblings={})


@pytest.fixture
def report_changes(resolve_with: Callable[..., ResolvedBaseline]) -> Report:
    """Return the masked (path, state, aws) changes between recorded and live properties."""

    def changes(recorded: Any, live: Any, **extra: Any) -> list[tuple[PropertyPath, Any, Any]]:
        resolutions = {name: extra.pop(name) for name in ("pw", "user") if name in extra}
        record = make_record("Test::Thing", recorded, recorded, **extra)
        baseline = resolve_with(record, **resolutions)
        result = build_findings(compare(record, baseline.values, live, CONTEXT).changes, baseline, record)
        return [(change.path, change.expected, change.live) for change in result]

    return changes


def test_equal_is_clean(report_changes: Report) -> None:
    recorded = {"Password": PW, "Url": f"db://{USER}:{PW}@host", "List": ["a", PW], "Size": 1}
    live = {"Password": CURRENT, "Url": f"db://ann:{CURRENT}@host", "List": ["a", CURRENT], "Size": 1}
    assert report_changes(recorded, live, pw=CURRENT, user="ann") == []


def test_changed_secret_is_masked_drift(report_changes: Report) -> None:
    assert report_changes({"Password": PW}, {"Password": OTHER}, pw=CURRENT) == [(("Password",), PW, "***")]


def test_missing_write_only_secret_is_not_drift(report_changes: Report) -> None:
    assert report_changes({"MasterUserPassword": PW, "Size": 1}, {"Size": 1}, pw=CURRENT) == []
    assert report_changes({"MasterUserPassword": PW, "Size": 1}, {"Size": 1}, pw=REFUSED) == []


@pytest.mark.parametrize("resolution", [CURRENT, REFUSED])
@pytest.mark.parametrize(
    ("live", "path"),
    [
        ({"Environment": {"Variables": {"B": "b"}}}, ("Environment", "Variables", "A")),
        ({"Environment": {"Variables": {"A": None, "B": "b"}}}, ("Environment", "Variables", "A")),
    ],
)
def test_a_removed_secret_is_drift(
    report_changes: Report, live: Any, path: PropertyPath, resolution: Any
) -> None:
    recorded = {"Environment": {"Variables": {"A": PW, "B": "b"}}}
    ((result, state, aws),) = report_changes(recorded, live, pw=resolution)
    assert (result, state) == (path, PW)
    assert aws in (ABSENT, "***")


@pytest.mark.parametrize("placeholder", [{"Variables": {}}, {}, {"Variables": None}, None])
@pytest.mark.parametrize("recorded", [PW, "***"])
def test_empty_object_does_not_hide_removed_secret(
    report_changes: Report, placeholder: Any, recorded: str
) -> None:
    leaves = (("Environment", "Variables", "A"),) if recorded == "***" else ()
    block = {"Environment": {"Variables": {"A": recorded}}}
    assert report_changes(block, {"Environment": placeholder}, pw=CURRENT, no_echo_leaves=leaves)


def test_a_removed_tag_whose_value_is_a_secret_is_drift(report_changes: Report) -> None:
    tags = [{"Key": "team", "Value": "shop"}, {"Key": "pin", "Value": PW}]
    for resolution in (CURRENT, REFUSED):
        ((path, state, _),) = report_changes({"Tags": tags}, {"Tags": tags[:1]}, pw=resolution)
        assert (path, state) == (("Tags",), tags)
    pairs = {"team": "shop", "pin": PW}
    assert report_changes({"Tags": pairs}, {"Tags": {"team": "shop"}}, pw=REFUSED)


def test_removed_object_is_drift(report_changes: Report) -> None:
    block = {"Variables": {"A": PW}}
    assert report_changes({"Environment": block, "Size": 1}, {"Size": 1}, pw=CURRENT) == [
        (("Environment",), block, ABSENT)
    ]


@pytest.mark.parametrize("live", [OTHER, CURRENT, ABSENT])
def test_unresolved_reference_is_skipped(report_changes: Report, live: Any) -> None:
    aws = {"Size": 2} if live is ABSENT else {"Password": live, "Size": 2}
    assert report_changes({"Password": PW, "Size": 1}, aws, pw=REFUSED) == [(("Size",), 1, 2)]


def test_unresolved_reference_in_list_is_skipped(report_changes: Report) -> None:
    pairs = [{"Name": "DB", "Value": PW}, {"Name": "MODE", "Value": "live"}]
    live = [{"Name": "DB", "Value": OTHER}, {"Name": "MODE", "Value": "live"}]
    assert (
        report_changes(
            {"Environment": pairs, "List": ["a", PW]}, {"Environment": live, "List": ["a", OTHER]}, pw=REFUSED
        )
        == []
    )


def test_recorded_mask_is_no_drift(report_changes: Report) -> None:
    assert report_changes({"Value": "***"}, {"Value": OTHER}) == []


def test_no_echo_path_never_drifts(report_changes: Report) -> None:
    assert (
        report_changes({"Value": "***", "Size": 1}, {"Value": OTHER, "Size": 1}, no_echo_leaves=(("Value",),))
        == []
    )


def test_secret_in_reordered_list_is_masked(report_changes: Report, dump_text: Callable[[Any], str]) -> None:
    recorded = {"Environment": [{"Name": "DB", "Value": PW}, {"Name": "MODE", "Value": "live"}]}
    live = {"Environment": [{"Name": "MODE", "Value": "test"}, {"Name": "DB", "Value": OTHER}]}
    result = report_changes(recorded, live, pw=CURRENT)
    assert result
    assert CURRENT not in dump_text(result)
    assert OTHER not in dump_text(result)


def test_numeric_secret_is_compared_as_string(report_changes: Report) -> None:
    assert report_changes({"Port": PW}, {"Port": "5432"}, pw="5432") == []
