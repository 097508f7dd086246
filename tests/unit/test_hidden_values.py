"""Lists who may read a finding's values before they are hidden, so that a new output is safe by default.

An output takes `present(finding)`, or the words that `wording/` has for it. Add a module here only if it
decides by a value and prints none of it, or if it calls `present` or `hide` first.
"""

import ast
import re

from tests.support.sources import SOURCES

VALUES = {"live", "expected", "aligned", "from_", "lists"}
DECIDING_PACKAGES = (
    "compare/", "core/", "properties/", "read/", "resources/", "scan/", "secrets/", "severity/", "state/",
    "unmanaged/", "keep/checks/", "keep/values/", "remediation/apply/", "remediation/model/",
    "remediation/permissions/", "remediation/plan/", "remediation/safeguards/", "remediation/write/",
)  # fmt: skip
DECIDING_MODULES = {
    "cli/commands/compare/run.py",
    "cli/commands/explain/earlier_values.py",
    "cli/output/progress.py",  # Its `live` is the display of Rich.
    "cloudtrail/attribution/author_finder.py",
    "findings/authors/recording.py",
    "findings/edit_keys.py",
    "findings/model/value_hashes.py",
    "findings/tracking/grants.py",
    "findings/tracking/losses.py",
    "findings/tracking/old_hashes.py",
    "findings/tracking/old_values.py",
    "gate/audit_store.py",
    "gate/iam/admin_roles.py",
    "gate/linked_drift.py",
    "gate/seen_values.py",
    "keep/advice.py",
    "keep/patch.py",
    "keep/report.py",
    "plan_revert/salt.py",
    "predeploy/check.py",
    "predeploy/operation.py",
    "predeploy/other_declarations.py",
    "predeploy/planned_deploy.py",
    "remediation/baseline_updates.py",
    "remediation/temporary_statements.py",
    "reports/offers.py",
    "reports/preview.py",
    "reports/stack_commands.py",
    "request_approval/rejections.py",
    "responses/page_values.py",
    "responses/rule_draft.py",
    "responses/rule_matching.py",
}
HIDING_MODULES = {
    "cli/commands/explain/run.py",
    "cli/commands/keep/output.py",
    "findings/log/report_index.py",
    "findings/tracking/conversion.py",
    "findings/tracking/value_parts.py",
    "pages/parts.py",
    "pages/values.py",
    "remediation/accept.py",
    "reports/formats/cdkd.py",
    "reports/text.py",
    "responses/rule_text.py",
    "wording/description.py",
    "wording/display.py",
    "wording/field_lines.py",
    "wording/policy_titles.py",
    "wording/sentence.py",
}
"""They call `present` or `hide`, or get a `FindingView`, which has the result."""
QUOTING = re.compile(r"\b(format_excerpt(_pair)?|format_json|format_value|format_diff)\(")
SHOWING = {
    "responses/page.py",
    "pages/request.py",
    "cli/options.py",
    "cli/ui/app.py",
    "remediation/model/items.py",
}
"""The last only fills in `plain_fields`, which the copy of a plan for viewers lacks."""

MODULES = {
    name.removeprefix("functions/").removeprefix("driftwarden/"): text for name, text in SOURCES.items()
}


def reads_values(source: str) -> bool:
    return any(
        isinstance(node, ast.Attribute) and node.attr in VALUES for node in ast.walk(ast.parse(source))
    )


def test_only_listed_modules_read_the_values_of_findings() -> None:
    candidates = {
        name: source
        for name, source in MODULES.items()
        if f"functions/{name}" in SOURCES or f"functions/driftwarden/{name}" in SOURCES
        if not name.startswith(DECIDING_PACKAGES) and any(f".{value}" in source for value in VALUES)
    }
    readers = {name for name, source in candidates.items() if reads_values(source)}
    assert readers - DECIDING_MODULES - HIDING_MODULES == set()


def test_a_plan_or_a_reason_quotes_only_hidden_values() -> None:
    packages = ("remediation/", "scan/", "severity/", "unmanaged/")
    quoting = [
        name for name, source in MODULES.items() if name.startswith(packages) and QUOTING.search(source)
    ]
    assert quoting
    assert [name for name in quoting if not re.search(r"\b(present\w*|hide)\(", MODULES[name])] == []


def test_only_the_option_and_the_ui_show_values() -> None:
    turns_on = re.compile(r"(?<!def )showing_values\((?!False\))")
    assert {name for name, source in MODULES.items() if turns_on.search(source)} == SHOWING
