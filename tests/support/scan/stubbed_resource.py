"""Read and scan one resource of either source against stubbed responses, with its snapshot."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import ResourceResult
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.rules.ignore_rules import RuleUsage
from driftwarden.core.selector import ResourceSelector
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.read.quotas import RateLimiter
from driftwarden.resources.registry import find_parent_type, select_reader
from driftwarden.scan.evaluate.evaluation import StackEvaluator
from driftwarden.scan.resource.costly_reads import list_unabridged
from driftwarden.scan.scanner_factory import create_resource_scanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.secrets.resolve.resolvers import OfflineResolver
from tests.support.resources.responses import REGION, StubResponses
from tests.support.scan.captures import ScannerMemory

ACCOUNT = "111122223333"
_CLIENTS = Clients(region=REGION)


class StubbedResource(ScannerMemory):
    """A resource whose calls return nothing, except those in `responses`.

    A cdkd capture has only the declared properties.
    """

    def __init__(
        self,
        responses: StubResponses,
        source: str,
        record: ResourceState,
        siblings: Sequence[ResourceState] = (),
    ) -> None:
        super().__init__()
        self.record = record
        self.siblings = siblings
        self._stack_arn = "arn"
        if source == "cdkd":
            self.record = replace(record, cdkd_capture=record.properties)
            self._stack_arn = ""

        responses["sts:GetCallerIdentity"] = {"Account": ACCOUNT, "Arn": f"arn:aws:iam::{ACCOUNT}:user/ann"}
        specs = [select_reader(record)]
        if parent := find_parent_type(record.resource_type):
            specs.append(parent.child_spec)
        for spec in specs:
            for call in (*spec.calls, *spec.extra_read_calls):
                responses.setdefault(f"{call.service or spec.service}:{call.operation}", {})

    def scan(self, *, omits_costly_reads: bool = False) -> Mapping[str, Any]:
        """Return the severity of each unsuppressed finding, by path."""
        records = {record.logical_id: record for record in (*self.siblings, self.record)}
        origin = StateOrigin(etag="1", stack_arn=self._stack_arn)
        state = StackState(
            ref=StackRef("Shop", REGION, SourceKind.CDKD), version=8, records=records, origin=origin
        )
        settings = ScanSettings(
            undeclared="drift", strict=True, allows_partial_reads=True, omits_costly_reads=omits_costly_reads
        )
        scanner = create_resource_scanner(state, _CLIENTS, OfflineResolver(), RateLimiter(), settings)
        scanner = replace(scanner, unabridged=list_unabridged(state, self._findings))
        result = scanner.scan_resource(self.record)
        assert result.live is not None, result.resource.reason

        result = self.compare(scanner, result)
        self.result = StackEvaluator(scanner, (), ResourceSelector(), RuleUsage()).evaluate(result)
        findings = [finding for finding in self.result.findings if not finding.suppression]
        return {format_path(finding.path): finding.severity.level for finding in findings}

    @property
    def resource(self) -> ResourceResult:
        """The outcome and the gaps of the last scan."""
        return self.result.resource

    def forget_read(self, name: str) -> None:
        """Make the snapshot that of a release which did not read a property or collection."""
        assert self.snapshot and self.snapshot.deployment
        deployed = self.snapshot.deployment
        observed = {key: value for key, value in (deployed.undeclared_values or {}).items() if key != name}
        formats = {key: value for key, value in deployed.read_formats.items() if key != name}
        deployed = deployed.model_copy(update={"undeclared_values": observed, "read_formats": formats})
        self.snapshot = self.snapshot.model_copy(update={"deployment": deployed})
