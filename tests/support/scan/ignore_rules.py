"""Scan one resource with an ignore rule."""

from typing import Any

from driftwarden.core.findings import StackReport
from driftwarden.core.model import ABSENT
from tests.support.scanners import make_record, scan_offline

FUNCTION = "Lambda::Function"


def scan(kind: str, name: str, before: Any, after: Any, rules: str = "") -> StackReport:
    declared, live = ({} if side is ABSENT else {name: side} for side in (before, after))
    return scan_offline((make_record(kind, declared, declared), live), rules=rules)[0]


def is_quiet(report: StackReport) -> bool:
    assert report.findings
    return all(finding.suppression for finding in report.findings)


def ignore(path: str, more: str = "") -> str:
    return f"[[ignore]]\nlogical_id = 'It'\npath = '{path}'\nreason = 'another tool'\n{more}\n"
