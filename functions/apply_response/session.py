"""Lets an execution of `respond` store a response to the findings of one stack."""

from collections.abc import Iterator, Sequence
from functools import cached_property

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.deployment_outputs import CONTROL_OUTPUT
from driftwarden.core.errors import UsageError
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.deployment.lookup import Deployment, describe_deployment
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import require_valid_history
from driftwarden.responses.output import WarningLog
from driftwarden.responses.selection import FindingSelector, SelectedFinding, Target
from driftwarden.responses.session import ResponseSession
from driftwarden.responses.stored import StoredFinding
from driftwarden.scan.sources import open_source
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.state.control import ControlStore, open_control_store
from driftwarden.storage.s3 import ReportBucket


class ExecutionSession(ResponseSession):
    """Uses the function's own role, which reads no stack and assumes no role."""

    out: WarningLog

    def __init__(self, deployment: str, stack: StackId, author: str, redactor: Redactor) -> None:
        self.deployment_name = deployment
        self.stack = stack
        self.redactor = redactor
        self.out = WarningLog(redactor)
        self._author = author
        self._clients = get_default_clients()

    @property
    def account(self) -> str:
        return self._clients.account_id

    @property
    def author(self) -> str:
        return self._author

    @cached_property
    def _deployment(self) -> Deployment:
        return describe_deployment(self._clients, self.deployment_name)

    def find_deployment(self) -> Deployment:
        return self._deployment

    def open_reports(self) -> ReportBucket:
        return self._deployment.reports

    def point_to_value(self, finding_id: str) -> str:
        return "The stack's page shows its current value."

    @cached_property
    def _selector(self) -> FindingSelector:
        return _StackSelector(self)

    def create_selector(self) -> FindingSelector:
        return self._selector  # An execution makes only one proposal.

    def load_history(self) -> FindingHistory:
        """Read the stack's history. Raises PublishError if it cannot be used."""
        return require_valid_history(self._selector.load_history(self.open_reports(), self.stack))

    def open_control(self, stored: StoredFinding) -> ControlStore:
        stack = stored.stack
        if stack.source is not SourceKind.CDKD:
            bucket = self._deployment.get_output(CONTROL_OUTPUT)
            return open_control_store(self._clients, bucket, stack.account, key_arn=self._deployment.key_arn)
        location = stored.state_location
        if stack.account != self.account:
            raise UsageError(
                f"The acceptances and ignore rules of {stack.description} are stored in account "
                f"{stack.account}, where this state machine cannot write. The stack's page has the command."
            )
        if location is None:
            raise UsageError(
                f"The last scan of {stack.description} did not find cdkd's state, where its acceptances and "
                "ignore rules are stored. Scan the stack, and use the input on its new page."
            )
        return open_source(
            stack.source, self._clients, state_bucket=location.bucket, state_prefix=location.prefix
        ).control


class _StackSelector(FindingSelector):
    """Selects only what the scanner of the input's stack has reported."""

    def __init__(self, session: ExecutionSession) -> None:
        super().__init__(session.out, session.open_reports())
        self._stack = session.stack

    def _find_owner(self, finding_id: str) -> StackId:
        return self._stack

    def _find_stacks(self, name: str) -> list[StackId]:
        raise UsageError("An input can name only findings. Copy the whole input from the stack's page.")

    def _scan(self, targets: Sequence[Target]) -> Iterator[SelectedFinding]:
        raise UsageError(
            f"The last scan of {self._stack.description} does not report the finding {targets[0].id}. Open "
            "the stack's page again."
        )
