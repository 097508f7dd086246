"""Helpers for tests of a revert that selects a whole stack."""

from driftwarden.remediation.model.items import PlanItem
from driftwarden.remediation.model.plan import PlanContent
from tests.support.reverts.iam_documents import build_document
from tests.support.reverts.sandbox import Sandbox

ALLOW = build_document("sqs:SendMessage")
DENY = {**ALLOW, "Statement": [{"Effect": "Deny", "Action": "*", "Resource": "*"}]}


def add_records(sandbox: Sandbox, count: int = 1) -> None:
    dns = sandbox.client("route53")
    zone = dns.create_hosted_zone(Name="shop.test", CallerReference="a")["HostedZone"]["Id"].split("/")[-1]
    sandbox.record("Zone", "AWS::Route53::HostedZone", zone, {"Name": "shop.test."})
    record = {"Type": "A", "TTL": 60, "ResourceRecords": [{"Value": "192.0.2.1"}]}
    changes = [
        {"Action": "CREATE", "ResourceRecordSet": {"Name": f"app{n}.shop.test.", **record}}
        for n in range(count)
    ]
    dns.change_resource_record_sets(HostedZoneId=zone, ChangeBatch={"Changes": changes})


def list_items(plan: PlanContent) -> dict[str, PlanItem]:
    return {
        **{f"{step.logical_id}:{item.path}": item for step in plan.resources for item in step.changes},
        **{f"{entry.logical_id}:{item.path}": item for entry in plan.removals for item in entry.items},
    }
