"""Lets a command or the UI respond to findings, with the caller's credentials and options."""

from driftwarden.cli.lookup.scanner_data import require_reports_bucket
from driftwarden.cli.lookup.selection import ScanningSelector, require_own_account
from driftwarden.cli.lookup.sources import locate_control_bucket, switch_source
from driftwarden.cli.session import CommandSession
from driftwarden.core.advice import NAME_DEPLOYMENT, PROPOSED_RULE_FILE
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.stacks import SourceKind
from driftwarden.deployment.lookup import Deployment
from driftwarden.responses.session import ResponseSession
from driftwarden.responses.stored import StoredFinding
from driftwarden.state.control import ControlStore, open_control_store
from driftwarden.storage.s3 import ReportBucket


class CallerSession(ResponseSession):
    """Responds in the name of the caller. Creating it sends no request."""

    def __init__(self, session: CommandSession) -> None:
        self._session = session
        self.out = session.out
        self.redactor = session.redactor
        self.deployment_name = session.deployment.name
        self.profile = session.options.profile
        self.scan_arguments = session.scan_arguments
        self.ignore_file = session.ignore_file

    @property
    def account(self) -> str:
        return self._session.clients.account_id

    @property
    def author(self) -> str:
        return self._session.clients.caller_arn

    def open_reports(self) -> ReportBucket:
        return require_reports_bucket(self._session)

    def find_deployment(self) -> Deployment:
        return self._session.deployment.find()

    def create_selector(self) -> ScanningSelector:
        return ScanningSelector(self._session)

    def open_control(self, stored: StoredFinding) -> ControlStore:
        """Without a deployment, the error proposes a local file."""
        session = self._session
        stack = stored.stack
        advice = f"To use a file that you keep in git, add `--ignore-file {PROPOSED_RULE_FILE}`."
        if stack.source is SourceKind.CDKD:
            require_own_account(session, stack)
            if stored.history is None:
                session.out.print_note(
                    "There is no Driftwarden deployment, so this will be stored in cdkd's state bucket. "
                    f"{advice}"
                )
            return switch_source(
                session.with_state_location(stored.state_location), stack.source
            ).store.control
        name, owner, key_arn = locate_control_bucket(session)
        if not name:
            raise ConfigurationError(
                f"There is no Driftwarden deployment to store this in. {advice}", NAME_DEPLOYMENT
            )
        control = open_control_store(owner, name, stack.account, key_arn=key_arn)
        _ = control.bucket  # Fail before the preview if the bucket is missing.
        return control
