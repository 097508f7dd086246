"""Ten plans as an approver reads them. `expected/` has the email, the terminal and the console's review.

After a change of wording, run this test with `UPDATE_EXPECTED=1`, and review the diff of the files.
"""

import json
import os
from pathlib import Path
from typing import Any

import pytest

from driftwarden.core.selector import SELECT_ALL
from driftwarden.gate.masked_values import MaskedValueHashes
from driftwarden.gate.messages.approval import build_approval_notification
from driftwarden.gate.messages.review import build_review
from driftwarden.gate.rules import build_plan_document
from driftwarden.remediation.text.plans import render_revert_plan
from driftwarden.remediation.write.dry_run import DryRun, DryRunner
from tests.support.gate.builders import LINKS, make_request
from tests.support.gate.plans import NOW
from tests.support.reverts.offline import Case, plan_findings, scan_case

EXPECTED = Path(__file__).with_name("expected")
HTTPS = {"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443, "CidrIp": "10.0.0.0/16"}
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
READER = {
    "Sid": "Reader",
    "Effect": "Allow",
    "Principal": {"AWS": "arn:aws:iam::111122223333:role/reader"},
    "Action": "s3:GetObject",
    "Resource": "arn:aws:s3:::acme-archive/*",
}
PUBLIC = READER | {"Sid": "Everyone", "Principal": "*"}


def build_policy(*statements: Any) -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": list(statements)}


def build_inline(name: str, effect: str, action: str) -> dict[str, Any]:
    statement = {"Effect": effect, "Action": action, "Resource": "*"}
    return {"PolicyName": name, "PolicyDocument": build_policy(statement)}


def build_expiry(days: int) -> dict[str, Any]:
    return {"Rules": [{"Id": "expire", "Status": "Enabled", "ExpirationInDays": days}]}


WORK = build_inline("work", "Allow", "sqs:ReceiveMessage")
ORDINARY: dict[str, Case] = {
    "close-public-port": ("EC2::SecurityGroup", "SecurityGroupIngress", [HTTPS], [HTTPS, SSH]),
    "enable-versioning": ("S3::Bucket", "VersioningConfiguration.Status", "Enabled", "Suspended"),
    "keep-objects-longer": ("S3::Bucket", "LifecycleConfiguration", build_expiry(365), build_expiry(1)),
    "keep-logs-longer": ("Logs::LogGroup", "RetentionInDays", 365, 1),
    "remove-public-statement": (
        "S3::BucketPolicy",
        "PolicyDocument",
        build_policy(READER),
        build_policy(READER, PUBLIC),
    ),
    "restore-timeout": ("SQS::Queue", "VisibilityTimeout", 30, 300),
}
WITH_WARNING: dict[str, Case] = {
    "delete-objects-sooner": ("S3::Bucket", "LifecycleConfiguration", build_expiry(30), build_expiry(365)),
    # These three undo containment.
    "remove-deny": ("IAM::Role", "Policies", [WORK], [WORK, build_inline("Quarantine", "Deny", "*")]),
    "resume-function": ("Lambda::Function", "ReservedConcurrentExecutions", None, 0),
    "reopen-port": ("EC2::SecurityGroup", "SecurityGroupIngress", [HTTPS, SSH], [HTTPS]),
}
CASES = ORDINARY | WITH_WARNING


def render_outputs(case: Case) -> list[str]:
    plan = plan_findings(scan_case(case, logical_id="Orders", physical_id="orders"))
    document = build_plan_document(plan, now=NOW)
    email = build_approval_notification(make_request(), document, LINKS, {})
    terminal = render_revert_plan(plan, lambda *_: "", SELECT_ALL)
    review = build_review(document, LINKS, MaskedValueHashes(), {})
    return [
        f"Subject: {email.subject}\n\n{email.text.partition('To decide, ')[0].rstrip()}",
        "\n".join(line.text for line in terminal),
        json.dumps(
            {name: review[name] for name in ("title", "edits", "warnings", "resources", "removals")}, indent=2
        ),
    ]


@pytest.mark.usefixtures("requests")
@pytest.mark.parametrize("name", CASES)
def test_plan_describes_its_write(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    # No request can be built from these fragments of resources.
    monkeypatch.setattr(DryRunner, "run", lambda *_: DryRun(operations=("UpdateResource",)))
    email, terminal, review = render_outputs(CASES[name])
    has_warning = name in WITH_WARNING
    assert (
        ("WARNING" in email) is ("WARNING" in terminal) is bool(json.loads(review)["warnings"]) is has_warning
    )

    text = f"\n\n{'=' * 80}\n\n".join((email, terminal, review)) + "\n"
    file = EXPECTED / f"{name}.txt"
    if os.environ.get("UPDATE_EXPECTED"):
        file.write_text(text, encoding="utf-8")
    assert text == file.read_text(encoding="utf-8")
