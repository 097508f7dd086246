"""Proposes to add or remove ignore rules. A reported finding needs no access to its resource."""

import glob
import shlex
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from functools import partial

from driftwarden.core.advice import REPLACE_LEAKED_KEY, UNREAD_VALUES, format_cli_command
from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import require_full_id
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.grouping import group_by
from driftwarden.core.model import PropertyPath
from driftwarden.core.roles import parse_role, shorten_role
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.severity import SeverityLevel
from driftwarden.responses.fields import require_rule_reason
from driftwarden.responses.matches import find_matches, locate_rules
from driftwarden.responses.proposal import (
    Proposal,
    ProposalResult,
    advise_on_unknown_outcome,
    confirm_hidden,
    format_rule_diff,
    list_entries,
    parse_optional_expiry,
    rescan_findings,
)
from driftwarden.responses.review import NotAcceptableError, review_finding
from driftwarden.responses.rule_draft import (
    LOCAL_RULE_NOTE,
    RuleFileDraft,
    could_be_credential,
    format_credential_caution,
    open_local_rules,
    open_stored_rules,
)
from driftwarden.responses.rule_matching import is_written_by
from driftwarden.responses.rule_text import (
    format_author_rule,
    format_creator_rule,
    format_ignore_rule,
    is_in_address_list,
    limit_rule,
)
from driftwarden.responses.selection import SelectedFinding
from driftwarden.responses.session import ResponseSession
from driftwarden.responses.stored import StoredFinding
from driftwarden.wording.description import Entry


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleRequest:
    """The rule to add for each finding.

    A stored rule is limited to the finding's account and region, unless it has `stack_pattern` or
    `all_stacks`.

    Attributes:
        reason: Why the edit is expected. It may be empty with `by`.
        by: The name or ARN of the only role whose values the rule hides.
        max_severity: The rule hides nothing more severe.
        expires: The last day (UTC) as YYYY-MM-DD, or "".
        stack_pattern: With `by`, the stacks to cover instead of the finding's.
        all_stacks: Cover every stack. It cannot be combined with `by`.
    """

    reason: str
    by: str = ""
    max_severity: SeverityLevel | None = None
    expires: str = ""
    stack_pattern: str = ""
    all_stacks: bool = False


@dataclass(slots=True)
class RuleFileChange:
    """The preview of one rule file's change. Its texts are not redacted yet.

    Attributes:
        draft: The pending change.
        rules: The rules to add or remove.
        diff: The unified diff. It is empty if the file already has the rules.
        scope: Sentences about where the new rules apply, and how to widen them.
        matches: The findings that the rules hide in the stacks that use this file.
        warnings: Why a rule may not work as requested.
        notes: Where a rule covers more than its finding's path.
        cautions: The risks of masked values and possible credentials.
        other_files: A text for each other rule file whose matching findings stay open.
    """

    draft: RuleFileDraft
    rules: list[IgnoreRule] = field(default_factory=list)
    diff: list[str] = field(default_factory=list)
    scope: list[str] = field(default_factory=list)
    matches: list[SelectedFinding] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    cautions: list[str] = field(default_factory=list)
    other_files: list[str] = field(default_factory=list)


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleProposal(Proposal):
    """A proposal to change rule files. `entries`, `rule_diff`, `scope` and `warnings` summarize `changes`.

    Attributes:
        changes: One for each rule file that the findings' stacks use.
        is_from_reports: Whether the last scans of all stacks were searched, and not only the ids' stacks.
    """

    changes: Sequence[RuleFileChange]
    is_from_reports: bool


def propose_rules(session: ResponseSession, ids: Sequence[str], request: RuleRequest) -> RuleProposal:
    """Propose an ignore rule for each finding.

    Raises:
        UsageError: The request is invalid, or an id names no finding that a rule can hide.
        ConfigurationError: There is no place for a rule file, or the file is invalid.
    """
    reason = require_rule_reason(request.reason, by=request.by)
    request = replace(request, reason=reason, expires=parse_optional_expiry(request.expires))
    return _propose(session, ids, partial(_add_rules, session, request), is_withdrawal=False)


def propose_rule_withdrawal(session: ResponseSession, ids: Sequence[str]) -> RuleProposal:
    """Propose to remove the rules that hide findings. Raises UsageError if one of them has none."""
    return _propose(session, ids, _remove_rules, is_withdrawal=True)


def _propose(
    session: ResponseSession,
    ids: Sequence[str],
    edit: Callable[[RuleFileDraft, Sequence[SelectedFinding]], RuleFileChange],
    *,
    is_withdrawal: bool,
) -> RuleProposal:
    for finding_id in ids:
        require_full_id(finding_id)
    selector = session.create_selector()
    targets = selector.locate(ids)
    by_file = group_by(targets, lambda target: locate_rules(session, target.stored))
    drafts = {key: _open_rule_file(session, group[0].stored) for key, group in by_file.items()}
    findings = selector.load(targets, allows_ended=True)

    changes = []
    for key, group in group_by(findings, lambda item: locate_rules(session, item.stored)).items():
        change = edit(drafts[key], group)
        changes.append(change)
        if not change.draft.has_changes:
            continue
        change.diff = change.draft.build_diff()
        found = find_matches(session, selector, change.rules, is_ignored=is_withdrawal)
        matches = group_by(found, lambda item: locate_rules(session, item.stored))
        change.matches = matches.pop(key, [])
        if not is_withdrawal:
            change.other_files += _describe_other_files(matches.values(), ids)

    def apply() -> ProposalResult:
        for draft in drafts.values():
            if draft.has_changes:
                with advise_on_unknown_outcome(session, findings[0].stack):
                    draft.save()
        if not selector.reports:
            return ProposalResult()
        return _update_status(session, findings, changes, is_withdrawal=is_withdrawal)

    return RuleProposal(
        question=_format_question(drafts.values()),
        findings=findings,
        entries=list_entries(item for change in changes for item in change.matches),
        rule_diff=format_rule_diff(session, (line for change in changes for line in change.diff)),
        scope=[session.redactor.sanitize_text(text) for change in changes for text in change.scope],
        warnings=_list_warnings(session, changes),
        changes=changes,
        is_from_reports=bool(selector.reports),
        apply=apply,
    )


def _open_rule_file(session: ResponseSession, stored: StoredFinding) -> RuleFileDraft:
    if session.ignore_file:
        return open_local_rules(session, session.ignore_file)
    return open_stored_rules(session, session.open_control(stored))


def _add_rules(
    session: ResponseSession, request: RuleRequest, draft: RuleFileDraft, findings: Sequence[SelectedFinding]
) -> RuleFileChange:
    change = RuleFileChange(draft)
    for item in findings:
        finding = _require_finding(item)
        if finding.is_hidden:
            raise UsageError(f"The hidden value of {item.location} could not be read. {UNREAD_VALUES}.")
        if finding.is_masked_and_severe and not (request.by or session.ignore_file):
            raise _build_masked_error(session, item, finding)
        lines = _format_rule(session, request, item, finding, change)
        if not (session.ignore_file or request.all_stacks or request.stack_pattern):
            lines = limit_rule(lines, item.stack)
        rule = draft.add(lines, request.expires)
        change.rules.append(rule)
        change.cautions += _iter_cautions(session, rule, item, finding)
        for other in draft.list_longer_rules(rule, item):
            change.warnings.append(
                f"{other} will still suppress {item.location} after {rule.expires}. Remove that rule with "
                "--withdraw, and then repeat this command."
            )
    change.scope = [LOCAL_RULE_NOTE] if session.ignore_file else _describe_scope(change.rules)
    return change


def _build_masked_error(session: ResponseSession, item: SelectedFinding, finding: Finding) -> UsageError:
    """Explain why no rule is stored for a masked value, and offer only the alternatives that work."""
    problem = (
        f"No rule was added, because the value of {item.location} is masked. A rule could not tell it from a "
        f"later value, so it would suppress anyone's next {finding.severity.highest_level} edit too."
    )
    if finding.severity.is_leaked_key:
        return UsageError(problem, f"{REPLACE_LEAKED_KEY}.")
    by_role = "If automation makes this change, add `--by ROLE` to suppress only that role's edits."
    if finding.severity.highest_level is SeverityLevel.CRITICAL:
        by_role = "A rule with `--by` does not help, because it never suppresses a critical value."
    try:
        review_finding(session, item)
    except NotAcceptableError as error:
        return UsageError(problem, f"`accept` cannot suppress it now either: {error}.", by_role)
    accept = ("driftwarden", "accept", item.id, "--reason", "intended change", *session.scan_arguments)
    return UsageError(problem, by_role, f"To suppress only the current value: {shlex.join(accept)}")


def _describe_scope(rules: Sequence[IgnoreRule]) -> list[str]:
    """Say where the stored rules of one request apply, and how to widen those that are limited."""
    subject = "The rule applies" if len(rules) == 1 else "The rules apply"
    wide = dict.fromkeys(rule.scope for rule in rules if rule.applies_everywhere)
    limited = dict.fromkeys(rule.scope for rule in rules if not rule.applies_everywhere)
    if not limited:
        return [f"{subject} to {' and '.join(wide)}, in every account and region that uses this rule file."]

    scopes = [*limited, *(f"{scope} in every account and region" for scope in wide)]
    advice = (
        "To cover every stack, run `driftwarden ignore` with `--all-stacks`. To cover only the stacks of the "
        "same name, remove `account` or `region` from the stored rule, with `rules show` and `rules store`."
    )
    if rules[0].by:
        option = shlex.join(("--stack", rules[0].stack))
        advice = (
            "To cover all accounts and regions, run `driftwarden ignore` with a pattern of stack names, such "
            f"as `{option}`."
        )
    return [f"{subject} only to {', and to '.join(scopes)}.", advice]


def _remove_rules(draft: RuleFileDraft, findings: Sequence[SelectedFinding]) -> RuleFileChange:
    for item in findings:
        _require_finding(item)
    return RuleFileChange(draft, draft.remove(findings))


def _describe_other_files(groups: Iterable[Sequence[SelectedFinding]], ids: Sequence[str]) -> Iterator[str]:
    for others in groups:
        if not any(item.id in ids for item in others):
            yield (
                f"{format_count(len(others), 'more matching finding')} will stay open, in stacks that use "
                "another rule file. To add the rule to that file too, repeat this command for "
                f"{others[0].id}."
            )


def _format_question(drafts: Iterable[RuleFileDraft]) -> str:
    if locations := [draft.location for draft in drafts if draft.has_changes]:
        return f"Change {' and '.join(locations)}?"
    return ""


def _list_warnings(session: ResponseSession, changes: Iterable[RuleFileChange]) -> list[str]:
    texts = []
    for change in changes:
        texts += [*change.warnings, *change.notes, *change.cautions, *change.other_files]
    return [session.redactor.sanitize_text(text) for text in dict.fromkeys(texts)]


def _iter_cautions(
    session: ResponseSession, rule: IgnoreRule, item: SelectedFinding, finding: Finding
) -> Iterator[str]:
    if finding.is_masked:
        yield (
            f"The value of {item.location} is masked, so the rule cannot tell it from a later value. The "
            "rule will also suppress later changes of the masked part."
        )
    if session.ignore_file and rule.conditions and could_be_credential(finding):
        yield format_credential_caution(item)


def _update_status(
    session: ResponseSession,
    findings: Sequence[SelectedFinding],
    changes: Sequence[RuleFileChange],
    *,
    is_withdrawal: bool,
) -> ProposalResult:
    """Scan the stacks of the given ids. A rule for all stacks could otherwise start hundreds of scans."""
    stacks = {item.stack for item in findings}
    if is_withdrawal:
        result = rescan_findings(session, stacks, findings)
    else:
        result = confirm_hidden(session, findings)
        # A rule for an edit that had already ended is a deliberate one for its return.
        for item in findings:
            if item.id in result.closed and item.stored.tracked and item.stored.tracked.is_open:
                session.out.warn(
                    f"the rule was stored, but is not needed now. {result.closed[item.id]} Withdraw the "
                    "rule, unless it should suppress this edit the next time."
                )
    if others := {item.stack for change in changes for item in change.matches} - stacks:
        session.out.print_note(
            f"This also affects {format_count(len(others), 'other stack')}, where `status` will show the "
            "change after the next scan."
        )
    return result


def _format_rule(
    session: ResponseSession,
    request: RuleRequest,
    target: SelectedFinding,
    finding: Finding,
    change: RuleFileChange,
) -> list[str]:
    """Return the TOML lines of the rule that was requested, and add its warnings and notes to `change`."""
    reason = session.redactor.sanitize_text(request.reason)
    limit = request.max_severity or SeverityLevel.CRITICAL
    if not (request.by or limit.is_at_least(finding.severity.level)):
        explain = format_cli_command(session.deployment_name, "explain", finding.id)
        raise UsageError(
            f"The finding is now {finding.severity.level}, not {limit}, so the rule would not suppress it "
            f"and was not added. See why with `{explain}`."
        )
    if request.all_stacks:
        return format_ignore_rule(None, finding, reason)
    name = target.stack.name
    if not request.by:
        return format_ignore_rule(name, finding, reason)

    try:
        role = shorten_role(parse_role(request.by), target.stack.account)
    except ValueError as error:
        raise UsageError(f"--by: {error}.") from None
    pattern = request.stack_pattern or glob.escape(name)
    if not fnmatchcase(name, pattern):
        raise UsageError(f"--stack: the pattern must match the finding's stack, {name}.")
    if warning := _explain_uncovered(target, role, limit):
        change.warnings.append(warning)
    if target.stack.ref.is_placeholder:
        return format_creator_rule(role, reason)
    role_level = _find_role_level(target, role)
    level = role_level or finding.severity.highest_level
    # An alert has the level that an override has set, but a rule needs the built-in one.
    if not limit.is_at_least(role_level or finding.severity.level):
        level = limit
    path: PropertyPath = finding.path
    if is_in_address_list(finding):
        path = path[:1]
        change.notes.append(
            f"The finding's path contains an address, so the rule covers all of {format_path(path)}: "
            f"any entry that role {role} adds, changes or removes, up to its max_severity."
        )
    return format_author_rule(pattern, finding.logical_id, path, role, level, reason)


def _explain_uncovered(target: SelectedFinding, role: str, limit: SeverityLevel) -> str:
    """Return a warning, or "" if a rule for a role is known to hide the finding's present value."""
    tracked = target.stored.tracked
    is_covered = is_written_by(target, role) and limit.is_at_least(_require_finding(target).severity.level)
    if tracked is None:
        return f"the rule will suppress {target.location} only if CloudTrail shows that {role} set it."
    if tracked.is_open and not is_covered:
        entry = Entry([target.details])
        problem = f"the rule will not suppress the finding's current {tracked.level} value."
        return " ".join(filter(None, (problem, entry.author, entry.notes)))
    return ""


def _find_role_level(target: SelectedFinding, role: str) -> SeverityLevel | None:
    """Return the severity of a role's last value, if a value that may be worse has replaced it."""
    tracked = target.stored.tracked
    if tracked is None or is_written_by(target, role):
        return None
    for revision in reversed(tracked.revisions.recent):
        is_own_value = revision.author and revision.author.role == role and not revision.is_undo
        if is_own_value and revision.severity.level is not SeverityLevel.CRITICAL:
            return revision.severity.level
    return None


def _require_finding(target: SelectedFinding) -> Finding:
    if not target.path:
        raise UsageError(
            "This finding cannot be ignored. An ignore rule applies to a property, but the finding is about "
            "a deleted resource, or about a failed or incomplete scan. `driftwarden explain ID` shows what "
            "to do."
        )
    if target.finding is None:
        raise UsageError(
            "The scan report with this finding's values is no longer stored. Run `driftwarden scan STACK` "
            "first."
        )
    return target.finding
