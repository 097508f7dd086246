"""Which acceptances are in force, and when a scan proves that one has ended."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap
from driftwarden.core.model import ABSENT, Acceptance
from driftwarden.scan.snapshots.open_findings.acceptances import (
    find_accepted_captures,
    iter_void_acceptances,
    list_acceptances,
)
from tests.support.scan.snapshots import NOW, QUEUE, TIMEOUT, Scan
from tests.support.scanners import make_record

PATH = (TIMEOUT,)
ACCEPTED = Acceptance(id="1", path=PATH, accepted_by="ann", accepted_at=NOW, value=60)
REDECLARED = replace(ACCEPTED, is_redeclared=True)


@pytest.mark.parametrize(
    ("acceptance", "ended", "is_in_force"),
    [(ACCEPTED, "2", True), (ACCEPTED, "1", False), (REDECLARED, "2", False)],
)
def test_acceptance_is_in_force_until_it_ends(
    acceptance: Acceptance, ended: str, *, is_in_force: bool
) -> None:
    scan = Scan({}, {}, acceptances={"It": (acceptance,)})
    assert bool(list_acceptances(scan.scanner.state, scan.record, [ended])) is is_in_force


@pytest.mark.parametrize(
    ("acceptance", "observed", "is_captured"),
    [
        (ACCEPTED, {TIMEOUT: 60}, True),
        (ACCEPTED, {TIMEOUT: 30}, False),
        (REDECLARED, {TIMEOUT: 60}, False),
        (replace(ACCEPTED, value=ABSENT), None, False),
    ],
)
def test_capture_is_accepted_only_with_the_accepted_value(
    acceptance: Acceptance, observed: Any, *, is_captured: bool
) -> None:
    scan = Scan(make_record(QUEUE, {}, observed), {}, acceptances={"It": (acceptance,)})
    assert find_accepted_captures(scan.scanner.state) == ({"It": [PATH]} if is_captured else {})


@pytest.mark.parametrize(
    ("acceptance", "reported", "coverage", "ends"),
    [
        (ACCEPTED, [], {}, True),
        (ACCEPTED, [PATH], {}, False),
        (REDECLARED, [PATH], {}, True),
        (ACCEPTED, [], {"gaps": (Gap(path=PATH),)}, False),
        (ACCEPTED, [], {"unknown_paths": (PATH,)}, False),
        (ACCEPTED, [], {"gaps": (Gap(path=PATH),), "unknown_paths": (PATH,), "hashed_paths": (PATH,)}, True),
        (replace(ACCEPTED, path=("Map", "***")), [("Map", "a")], {}, False),
    ],
)
def test_acceptance_ends_when_its_value_was_compared_and_is_as_expected(
    acceptance: Acceptance, reported: Any, coverage: Any, *, ends: bool
) -> None:
    scan = Scan({}, {}, acceptances={"It": (acceptance,)}).change_resource(**coverage)
    scan.report(*(Difference(path=path) for path in reported))
    assert list(iter_void_acceptances(scan.scanner.state, scan.result)) == ["1"] * ends
