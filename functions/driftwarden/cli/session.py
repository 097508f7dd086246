"""The session of a command: the AWS clients, stacks and output that all its steps use."""

import threading
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path

from driftwarden.aws.clients import Clients
from driftwarden.cli.cdk_json import read_state_bucket
from driftwarden.cli.deployment_lookup import DeploymentLookup
from driftwarden.cli.invocation import get_invocation
from driftwarden.cli.options import (
    ConnectionOptions,
    ControlOptions,
    DriftAction,
    ScannerDataOptions,
    list_scan_arguments,
)
from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.formatting.names import format_untrusted
from driftwarden.core.stacks import SourceKind, StackRef, StateLocation
from driftwarden.read.quotas import RateLimiter
from driftwarden.scan.sources import open_source
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.state.ownership.lookup import OwnershipOptions
from driftwarden.state.ownership.storage import IndexStorage
from driftwarden.state.source import StackSource


@dataclass(frozen=True, slots=True, kw_only=True)
class CommandSession:
    """What the steps of one command share. `build_session` builds it.

    Attributes:
        store: The stacks of one source. It starts as cdkd; `StackSearch.open_session` selects the other.
        regions: The values of a repeatable `--stack-region`, or None if the command has no such option.
        ignore_file: A local rule file to use instead of the stored one.
        is_bucket_from_file: Whether `cdk.json` supplied `options.state_bucket`.
        scan_arguments: The options that a suggested command must repeat, such as `--profile=prod`.
        ownership: How other stacks are read. It depends on `action`, so a revert needs its own session.
        limits: API rate limits shared by all scans of the account.
    """

    options: ConnectionOptions = field(repr=False)
    store: StackSource
    clients: Clients
    redactor: Redactor
    out: ConsoleOutput
    deployment: DeploymentLookup
    regions: Sequence[str] | None
    ignore_file: Path | None
    action: DriftAction
    is_bucket_from_file: bool = False
    scan_arguments: Sequence[str] = ()
    ownership: OwnershipOptions = field(default_factory=OwnershipOptions)
    limits: RateLimiter = field(default_factory=RateLimiter)

    @property
    def uses_deployment(self) -> bool:
        """Whether the command has `--deployment`. `init` and `permissions` do not."""
        return isinstance(self.options, ControlOptions)

    @property
    def reports_bucket(self) -> str | None:
        """The bucket that `--reports-bucket` names, if any."""
        return _get_reports_bucket(self.options)

    def with_state_location(self, location: StateLocation | None) -> CommandSession:
        """Return a session for which `switch_source` opens cdkd's state at `location`, if that is known."""
        if location is None:
            return self
        options = replace(self.options, state_bucket=location.bucket, state_prefix=location.prefix)
        return replace(self, options=options, is_bucket_from_file=False)

    def confirm(self, question: str, *, assume_yes: bool) -> bool:
        """Return whether the user agrees. If not, say that nothing was changed."""
        if assume_yes or self.out.confirm(question):
            return True
        self.out.print_line("Nothing was changed.")
        return False


def create_session(
    options: ConnectionOptions,
    *,
    prints_document: bool = False,
    regions: Sequence[str] | None = None,
    ignore_file: Path | None = None,
    action: DriftAction = DriftAction.REPORT,
    trusts_absence: bool = False,
) -> CommandSession:
    """Create the session of the running command, without a request to AWS.

    Args:
        options: The command's options.
        prints_document: Keep stdout for JSON or another document, and print all text to stderr.
        regions: The values of `--stack-region`, if the command can repeat it.
        ignore_file: The value of `--ignore-file`.
        action: A command that accepts or reverts fails if it cannot locate the stored acceptances.
        trusts_absence: Do not search all regions for the deployment if a recent search found none.
    """
    invocation = get_invocation()
    out = invocation.create_output(json=prints_document)
    if options.verbose:
        out.enable_debug_logging()

    file_bucket = None
    if not options.state_bucket and options.source is not SourceKind.CLOUDFORMATION:
        file_bucket = read_state_bucket(out.warn)
    if file_bucket:
        out.print_note(f"cdk.json names cdkd's state bucket: {format_untrusted(file_bucket)}.")
        options = replace(options, state_bucket=file_bucket)

    caller_clients = invocation.get_clients(options.profile, options.region)
    clients = caller_clients.assume_role(options.role_arn)

    deployment_name = DEFAULT_DEPLOYMENT
    if isinstance(options, ControlOptions):
        deployment_name = options.deployment
    accounts = [clients]
    if caller_clients != clients:
        accounts.append(caller_clients)
    deployment = DeploymentLookup(deployment_name, accounts, out.print_note, trusts_absence)

    session = build_session(
        options,
        clients=clients,
        out=out,
        redactor=invocation.redactor,
        deployment=deployment,
        action=action,
        ignore_file=ignore_file,
        scan_arguments=list_scan_arguments(),
    )
    return replace(session, regions=regions, is_bucket_from_file=bool(file_bucket))


def build_session(
    options: ConnectionOptions,
    *,
    clients: Clients,
    out: ConsoleOutput,
    redactor: Redactor,
    deployment: DeploymentLookup,
    action: DriftAction = DriftAction.REPORT,
    ignore_file: Path | None = None,
    scan_arguments: Sequence[str] = (),
) -> CommandSession:
    """Build a session without click's context, a terminal or a request to AWS.

    `clients` must already use the profile and the role of `options`, and `out` must use `redactor`. See
    `CommandSession` and `create_session` for the other arguments.
    """
    ownership = _build_ownership_options(
        action, clients, deployment, _get_reports_bucket(options), out.print_note
    )
    store = open_source(
        SourceKind.CDKD,
        clients,
        state_bucket=options.state_bucket,
        state_prefix=options.state_prefix,
        ownership=ownership,
    )
    return CommandSession(
        options=options,
        store=store,
        clients=clients,
        redactor=redactor,
        out=out,
        deployment=deployment,
        regions=None,
        ignore_file=ignore_file,
        action=action,
        scan_arguments=scan_arguments,
        ownership=ownership,
    )


def _get_reports_bucket(options: ConnectionOptions) -> str | None:
    if isinstance(options, ScannerDataOptions):
        return options.reports_bucket
    return None


def warn_about_stack(session: CommandSession, ref: StackRef, warnings: Iterable[str]) -> None:
    """Print warnings to stderr, each prefixed with the stack."""
    for warning in warnings:
        session.out.warn(f"{ref.name} ({ref.region}): {warning}")


def _build_ownership_options(
    action: DriftAction,
    clients: Clients,
    deployment: DeploymentLookup,
    reports_bucket: str | None,
    notify: Callable[[str], None],
) -> OwnershipOptions:
    """Return options with which a report reads the scanners' index. Sends no request.

    A compromised scanner could forge the index, so a command that accepts or reverts reads every stack.

    Args:
        action: What the command does with the drift that it finds.
        clients: Clients for the stacks' account.
        deployment: Locates the reports bucket.
        reports_bucket: The value of `--reports-bucket`, which replaces the deployment's.
        notify: Prints a note before many stacks are read.
    """
    if action is not DriftAction.REPORT:
        return OwnershipOptions(notify=notify)
    lock = threading.Lock()

    @cache
    def open_storage() -> IndexStorage | None:
        try:
            bucket = deployment.open_reports_bucket(reports_bucket, clients)
        except ConfigurationError:
            return None  # The index only saves requests.
        return IndexStorage(bucket.clients, bucket.name, clients.account_id, is_read_only=True)

    def find_storage() -> IndexStorage | None:
        with lock:  # Regions are checked concurrently.
            return open_storage()

    return OwnershipOptions(find_storage=find_storage, notify=notify)
