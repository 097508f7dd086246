"""What a response needs from its interface: who responds, and where findings and responses are stored."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from pathlib import Path

from driftwarden.core.advice import format_cli_command
from driftwarden.core.value_key import ValueKey
from driftwarden.deployment.lookup import Deployment
from driftwarden.responses.output import Output
from driftwarden.responses.selection import FindingSelector
from driftwarden.responses.stored import StoredFinding
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.state.control import ControlStore
from driftwarden.storage.s3 import ReportBucket
from driftwarden.storage.value_key import load_value_key


class ReviewSession(ABC):
    """Enough to decide which responses a finding can get, and to word their commands.

    Attributes:
        profile: The AWS profile that a suggested command must name.
        scan_arguments: All options that a suggested command must repeat, such as `--profile=prod`.
        ignore_file: A local rule file to change, instead of the stored rules and acceptances.
    """

    deployment_name: str
    profile: str | None = None
    scan_arguments: Sequence[str] = ()
    ignore_file: Path | None = None

    @property
    @abstractmethod
    def account(self) -> str:
        """The account in which a response can write to cdkd's state bucket."""

    @abstractmethod
    def load_key(self) -> ValueKey | None:
        """Return the key for hidden values, or None if it cannot be read. Raises PublishError."""


class ResponseSession(ReviewSession):
    """Enough to store a response, and to scan its stack again. `out` must use `redactor`."""

    out: Output
    redactor: Redactor

    @property
    @abstractmethod
    def author(self) -> str:
        """The ARN that is stored with a response."""

    @abstractmethod
    def open_reports(self) -> ReportBucket:
        """Return the reports bucket. Raises ConfigurationError if there is none."""

    @abstractmethod
    def find_deployment(self) -> Deployment:
        """Return the deployment. Raises like `deployment.lookup.find_deployment`."""

    @abstractmethod
    def create_selector(self) -> FindingSelector:
        """Return a selector for one proposal."""

    @abstractmethod
    def open_control(self, stored: StoredFinding) -> ControlStore:
        """Return the store of a stack's acceptances and rules. The control bucket serves every account.

        Raises:
            ConfigurationError: There is none.
            UsageError: It is cdkd's state bucket in another account.
        """

    def point_to_value(self, finding_id: str) -> str:
        """Return a sentence that says where to read a finding's current value."""
        return f"`{format_cli_command(self.deployment_name, 'explain', finding_id)}` shows its current value."

    def load_key(self) -> ValueKey | None:
        return load_value_key(self.open_reports())
