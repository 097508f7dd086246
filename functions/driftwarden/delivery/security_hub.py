"""Creates, updates and archives findings in AWS Security Hub CSPM under stable ids."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from driftwarden.clients import Clients
from driftwarden.delivery.updates import Update
from driftwarden.report.document import Document
from driftwarden.report.formats.asff import BATCH, finding
from driftwarden.reports_bucket.location import ReportLocation


class SecurityHub:
    """Imports findings into the stack's account and region, using the scan's credentials."""

    name = "Security Hub"
    batch = BATCH
    remedy = (
        "Enable Security Hub CSPM in the stack's account and region, and grant the scan role "
        "securityhub:BatchImportFindings; or disable security_hub."
    )

    def __init__(self, clients: Clients, region: str) -> None:
        self._clients = clients
        self._region = region

    def spell(self, document: Document) -> str:
        """Return the month of the scan. Security Hub deletes findings that are not updated for 90 days."""
        return document.finished_at[:7]

    def wants(self, update: Update) -> bool:
        """Accept resource findings only; a failed or incomplete scan is not a security finding."""
        return not update.is_health

    def send(
        self, document: Document, found: Sequence[Update], report: ReportLocation | None
    ) -> Mapping[int, str]:
        """Call securityhub:BatchImportFindings and return the rejections by batch index."""
        findings = [finding(one.row, document.account, document.finished_at) for one in found]
        client = self._clients.reader("securityhub", self._region)
        answer = client.batch_import_findings(Findings=findings)
        failed = {one["Id"]: one for one in answer.get("FailedFindings", [])}
        return {
            number: f"{failed[each['Id']]['ErrorCode']}: {failed[each['Id']]['ErrorMessage']}"
            for number, each in enumerate(findings)
            if each["Id"] in failed
        }
