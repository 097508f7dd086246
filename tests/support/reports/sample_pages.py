"""The status, report and digest pages of a stack with seven edits."""

from collections import Counter
from dataclasses import replace
from typing import Any

from driftwarden.cli.output.formats import FORMATS
from driftwarden.core.difference import Difference
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.finding_status import ChangeActor, FindingStatus
from driftwarden.core.findings import Gap, GapCause
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import Outcome
from driftwarden.core.stacks import SourceKind
from driftwarden.findings.lifecycle import apply_scan
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.notifications.digest.document import DigestMessage
from driftwarden.notifications.digest.lines import Digest, describe_change, describe_open_finding
from driftwarden.pages.digest import render_digest_page
from driftwarden.pages.status import render_status_page
from driftwarden.reports.document import ScanReport
from driftwarden.status.document import build_fleet_report
from driftwarden.status.rows import build_row
from driftwarden.storage.location import ReportLocation
from tests.support.notifications.digests import build_change
from tests.support.reports.builders import ScannedResource
from tests.support.reports.views import FINISHED, make_finding, make_view

_SWITCHES = ("BlockPublicAcls", "BlockPublicPolicy", "IgnorePublicAcls", "RestrictPublicBuckets")
_WRITES = {
    name: ChangeActor(
        person=f"{person}@example.com",
        role="Admin",
        tool="console",
        event=event,
        time="2026-03-01T07:42:00Z",
        certainty="operation",
        url="",
    )
    for name, person, event in (
        ("Receipts", "eli", "PutBucketPublicAccessBlock"),
        ("Deployer", "bob", "UpdateAssumeRolePolicy"),
        ("Orders", "ana", "SetQueueAttributes"),
    )
}


def render_sample_pages() -> dict[str, str]:
    """Return the pages `status`, `report` and `digest`. Each links to a key as `#KEY`."""
    scan = _build_scan()
    empty = FindingHistory(stack=scan.stack, region=scan.region, source=SourceKind.CDKD, account=scan.account)
    history = apply_scan(empty, IndexedScan(scan))
    row = build_row(history)
    row.findings[:] = [replace(item, who=_WRITES.get(item.logical_id)) for item in row.findings]
    pages = {
        "status": render_status_page(build_fleet_report([row], now=FINISHED), "#{}".format),
        "report": FORMATS["html"]([scan]),
        "digest": _render_digest(history),
    }
    return {name: page.decode() for name, page in pages.items()}


def _edit(name: str, kind: str, before: Any, after: Any, *paths: str) -> ScannedResource:
    changes = tuple(Difference(path=tuple(path.split(".")), expected=before, live=after) for path in paths)
    return make_finding(
        Outcome.DRIFTED, name, f"AWS::{kind}", changes=changes, physical_id=f"acme-{name.lower()}"
    )


def _build_scan() -> ScanReport:
    own = {"Effect": "Allow", "Principal": {"Service": "codebuild.amazonaws.com"}, "Action": "sts:AssumeRole"}
    public = own | {"Principal": {"AWS": "*"}}
    hidden = Gap(path=("MasterUserPassword",), cause=GapCause.MASKED)
    scan = make_view(
        _edit(
            "Deployer",
            "IAM::Role",
            {"Statement": [own]},
            {"Statement": [own, public]},
            "AssumeRolePolicyDocument",
        ),
        _edit(
            "Receipts",
            "S3::Bucket",
            True,
            False,
            *(f"PublicAccessBlockConfiguration.{name}" for name in _SWITCHES),
        ),
        _edit("Archive", "S3::Bucket", "Enabled", "Suspended", "VersioningConfiguration.Status"),
        _edit("Orders", "SQS::Queue", 30, 120, "VisibilityTimeout"),
        _edit("Worker", "Lambda::Function", 256, 1024, "MemorySize"),
        _edit("Nightly", "Events::Rule", "Export", "Export, see OPS-12", "Description"),
        make_finding(Outcome.DELETED, "Refunds", "AWS::SNS::Topic", physical_id="acme-refunds"),
        make_finding(Outcome.CLEAN, "Ledger", "AWS::RDS::DBInstance", gaps=(hidden,)),
        stack="Payments",
    )
    status = FindingStatus(
        state="new",
        since=format_timestamp(scan.finished_at),
        first_seen=format_timestamp(scan.finished_at),
        count=1,
    )
    findings = [
        replace(
            item,
            id=compute_finding_id(scan.stack_id, item.logical_id, format_path(item.path)),
            status=replace(status, who=_WRITES.get(item.logical_id)),
        )
        for item in scan.findings
    ]
    return scan.model_copy(update={"findings": findings})


def _render_digest(history: FindingHistory) -> bytes:
    digest = Digest()
    digest.add(*describe_change(build_change(1, summary="DelaySeconds changed from 0 to 5")))
    digest.add(
        *describe_change(
            build_change(2, finding_id="f-2", action="accepted", authors=[], summary="accepted by ana")
        )
    )
    for finding in history.open_findings:
        key, entry = describe_open_finding(history.stack_id, finding)
        if who := _WRITES.get(finding.logical_id):
            entry = entry._replace(authors=(who.name,), certainty=who.certainty)
        digest.add(key, entry)
    message = DigestMessage(
        deployment="Driftwarden",
        owner="",
        lines=digest.select_lines(is_weekly=True),
        problems=[],
        is_weekly=True,
        labels={},
        unreadable=["Not included: the history of Billing is corrupt."],
        open_levels=Counter(entry.level for entry in digest.open_entries.values()),
        page=ReportLocation(bucket="reports", key="digest.html", region=history.region),
    )
    return render_digest_page(message, digest, "2026-03-02", "#{}".format)
