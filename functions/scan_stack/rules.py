"""Records the changes of the rule files that a scan reads."""

from dataclasses import dataclass, replace
from datetime import UTC, datetime

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.rules.alert_settings import AlertSettings
from driftwarden.core.rules.rule_file import RuleFile
from driftwarden.core.stacks import SourceKind
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.notices.rules import RuleFileFacts
from driftwarden.findings.notices.trusted_accounts import build_trust_notices
from driftwarden.findings.storage.store import StoredFacts, load_history, locate_facts
from driftwarden.reports.document import ScanReport
from driftwarden.scan.evaluate.rule_changes import RuleChangeRecorder
from driftwarden.state.control import ControlStore, open_control_store
from driftwarden.state.keys import ControlKeys
from driftwarden.storage.keys import build_corrupt_prefix, build_rule_facts_key
from runtime.function import log_error, redactor
from scan_stack.context import ScanContext


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordedRules:
    """A rule file and its facts, or the redacted error that kept it from being read or recorded."""

    file: RuleFile | None = None
    stored: StoredFacts[RuleFileFacts] | None = None
    errors: tuple[str, ...] = ()

    @property
    def unreported_errors(self) -> tuple[str, ...]:
        """The errors that keep a change from being announced. An unreadable file has the scan's own alert."""
        if self.file is None:
            return ()
        return self.errors


def record_rules(
    context: ScanContext,
    control: ControlStore,
    file: RuleFile,
    history: FindingHistory | None = None,
    *,
    has_stack_rules: bool = True,
) -> RecordedRules:
    """Queue a notice for each change of a file. An error must not keep the stack's own alert from being sent.

    Args:
        context: The scan.
        control: Where the file is.
        file: The file as the scan read it.
        history: The stack's history, if the scan has loaded it.
        has_stack_rules: Whether its rules apply to the stack, whose history then reveals earlier changes.
    """
    if not control.has_bucket:
        return RecordedRules(file=file)
    try:
        if has_stack_rules and history is None:
            history = load_history(context.bucket, context.stack).content
        recorder = RuleChangeRecorder(
            bucket=context.bucket,
            control=control,
            corrupt_prefix=build_corrupt_prefix(context.stack),
            history=history,
            redactor=redactor,
            now=datetime.now(UTC),
        )
        return RecordedRules(file=file, stored=recorder.record_changes(file))
    except DriftwardenError as error:
        return RecordedRules(file=file, errors=(log_error(error),))


def record_trusted_accounts(
    context: ScanContext, rules: RecordedRules, document: ScanReport, history: FindingHistory | None = None
) -> tuple[RecordedRules, ScanReport]:
    """Queue an urgent notice for each entry of `trusted_accounts` that first lowers a critical finding.

    The notice goes into the file's facts, which all stacks share. If that fails, it goes into the report,
    because the next scan will not see the edit as new.
    """
    accounts = {account for finding in document.findings for account in finding.lowered_by}
    if rules.stored:
        accounts.difference_update(rules.stored.content.paged_accounts)
    if not accounts:
        return rules, document

    notices = {}
    try:
        notices = build_trust_notices(
            history or load_history(context.bucket, context.stack).content, document
        )
        if rules.stored:
            stored = rules.stored.update(lambda facts: facts.add_trust_notices(notices))
            return replace(rules, stored=stored), document
    except DriftwardenError as error:
        rules = replace(rules, errors=(*rules.errors, log_error(error)))
    return rules, document.model_copy(update={"notices": [*document.notices, *notices.values()]})


def load_control_rules(context: ScanContext, used: RecordedRules) -> RecordedRules:
    """Return the control bucket's file, which has a listed stack's alert settings.

    The scan of a CloudFormation stack uses this file, so its changes are not recorded again. A cdkd stack
    uses the file in its state bucket, so the changes of this one are recorded here.
    """
    is_cdkd = context.stack.source == SourceKind.CDKD
    if used.file and not is_cdkd:
        return RecordedRules(file=used.file)
    control = open_control_store(get_default_clients(), context.environment.control_bucket)
    try:
        file = control.load_rule_file()
    except DriftwardenError as error:
        return RecordedRules(errors=(log_error(error),))
    if is_cdkd:
        return record_rules(context, control, file, has_stack_rules=False)
    return RecordedRules(file=file)


def load_alert_settings(context: ScanContext, control_rules: RecordedRules) -> AlertSettings:
    """Return the settings of the control bucket's file, or its recorded `every_scan` if it is unreadable.

    The recorded `digest_below` is not used, because another stack's scanner could forge it to defer alerts.
    """
    if control_rules.file:
        return control_rules.file.alerts
    uri = f"s3://{context.environment.control_bucket}/{ControlKeys.ignore_rules}"
    empty = RuleFileFacts(uri=uri, changed_at=None, rules={})
    prefix = build_corrupt_prefix(context.stack)
    try:
        facts = locate_facts(context.bucket, build_rule_facts_key(uri), empty, prefix).load().content
    except DriftwardenError as error:
        log_error(error)
        return AlertSettings()
    return AlertSettings(every_scan=facts.alert_settings.every_scan)
