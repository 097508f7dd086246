"""The verification of a revert by a scan that a waiting deploy has overlapped."""

from driftwarden.remediation.apply.live_checks import check_reverted
from driftwarden.remediation.model.items import PlannedChange
from driftwarden.scan.evaluate.deploy_masks import rebuild_findings, restrict_to_public_texts
from driftwarden.scan.evaluate.evaluation import add_findings
from driftwarden.scan.resource.result import ReconciledResource
from tests.support.scan.snapshots import Scan

TEAM = {"Key": "team", "Value": "shop"}


def test_entry_whose_key_is_masked_does_not_count_as_reverted() -> None:
    scan = Scan({"Tags": [TEAM]}, {"Tags": [TEAM, {"Key": "build7x9k2", "Value": "canary"}]})
    result = add_findings(ReconciledResource.from_compared(scan.result), scan.scanner)
    removal = PlannedChange.from_finding(result.findings[0])

    masked = rebuild_findings(restrict_to_public_texts(result, scan.scanner.state), scan.scanner)

    assert check_reverted([removal], result).is_no
    assert check_reverted([removal], masked).is_unknown
