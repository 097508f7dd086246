"""Groups the failed and incomplete scans of a fleet report by cause, for `status` and its page."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from driftwarden.core.formatting.names import format_account, format_count
from driftwarden.core.grouping import group_by
from driftwarden.status.document import FleetReport, StackRow


class ScanProblem(NamedTuple):
    """The stacks with the same fault, or those whose scans have causes of their own.

    Attributes:
        title: Such as `6 stacks not fully compared: iam is unavailable`.
        lines: They name each stack, and give the errors.
    """

    title: str
    lines: list[str]


def list_problems(report: FleetReport) -> list[ScanProblem]:
    """Return the problems of the stacks without a current scan, and then those of incomplete scans."""
    groups: dict[tuple[str, str], list[tuple[StackRow, str]]] = defaultdict(list)
    for row in report.stacks:
        if row.problem:
            groups["without a current scan", row.fault].append((row, row.problem))
    for row in report.stacks:
        for cause in row.incomplete:
            groups["not fully compared", cause.fault].append((row, cause.example))

    problems = []
    for (effect, fault), errors in groups.items():
        title = f"{format_count(len(errors), 'stack')} {effect}"
        if fault:
            _, example = errors[0]
            places = _describe_stacks([row for row, _ in errors])
            problems.append(ScanProblem(f"{title}: {fault}", list(filter(None, [*places, example]))))
        else:
            problems.append(ScanProblem(title, list(_describe_errors(errors))))
    return problems


def _describe_errors(errors: list[tuple[StackRow, str]]) -> Iterator[str]:
    for error, own in group_by(errors, lambda item: item[1]).items():
        yield f"{'; '.join(_describe_stacks([row for row, _ in own]))}: {error}"


def _describe_stacks(rows: list[StackRow]) -> Iterator[str]:
    """Yield `Billing, Shop in eu-west-1 of account 111122223333` for each account and region."""
    for own in group_by(rows, lambda row: (row.account, row.region)).values():
        *others, last = sorted(own, key=lambda row: row.stack)
        named = replace(last.stack_id, account=format_account(last.account, last.account_name))
        yield ", ".join([*(row.stack for row in others), named.description])
