"""Which drifted resources are linked with a reverted one."""

from dataclasses import replace
from typing import Any

from driftwarden.core.findings import Finding, Suppression, SuppressionKind
from driftwarden.core.severity import SeverityLevel
from driftwarden.remediation.safeguards.links import find_linked_resources
from tests.support.findings.severities import make_severity
from tests.support.reverts.offline import scan
from tests.support.scanners import make_record, make_scanner
from tests.support.tables import table

ROLE = "arn:aws:iam::111122223333:role/worker"
TOPIC = "arn:aws:sns:eu-west-1:111122223333:failures"
RECORDS = (
    make_record("IAM::Role", logical_id="Role", physical_id="worker", attributes={"Arn": ROLE}),
    make_record("IAM::Policy", {"Roles": ["worker"], "PolicyDocument": {}}, logical_id="Policy"),
    make_record("Lambda::Function", {"Role": ROLE}, logical_id="Function", physical_id="checkout"),
    make_record("Lambda::Function", {"Role": ROLE}, logical_id="Sibling", physical_id="refund"),
    make_record("SNS::Topic", logical_id="Topic", physical_id=TOPIC),
)
ACCEPTED = Suppression(kind=SuppressionKind.ACCEPTANCE)


def drift(name: str, live: Any = 1, suppression: Suppression | None = None) -> Finding:
    severity = make_severity(SeverityLevel.MEDIUM)
    return Finding(logical_id=name, resource_type="", live=live, severity=severity, suppression=suppression)


@table(
    "reverted, other, is_linked",
    {
        "it names the reverted one": (drift("Role"), drift("Function"), True),
        "the reverted one names it": (drift("Function"), drift("Role"), True),
        "a drifted value names it": (drift("Function", TOPIC), drift("Topic"), True),
        "policy of its role": (drift("Policy"), drift("Function"), True),
        "policy of the reverted one's role": (drift("Function"), drift("Policy"), True),
        "both name a third": (drift("Function"), drift("Sibling"), False),
        "unrelated": (drift("Function"), drift("Topic"), False),
        "accepted": (drift("Role"), drift("Function", suppression=ACCEPTED), False),
    },
)
def test_link(reverted: Finding, other: Finding, is_linked: bool) -> None:
    details = scan(RECORDS[0], {})
    report = replace(details.report, findings=(reverted, other))
    details = replace(details, scanner=make_scanner(RECORDS[0], RECORDS, "drift"), report=report)
    links = find_linked_resources([reverted.logical_id], details)
    assert links == ({other.logical_id: [reverted.logical_id]} if is_linked else {})
