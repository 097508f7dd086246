"""The same five edits, and their ends, in each output for people. `expected/` has one file for each output.

| Edit | Author | End |
| --- | --- | --- |
| Port 22 is opened over IPv4 and IPv6 | bob | The revert that the alert offers |
| AdministratorAccess is attached | ann | She detaches it |
| Block Public Access is turned off | eli | Someone else turns it on |
| Another service may assume a role | Unknown | A deploy declares it |
| A queue's timeout is raised | A tool | It is raised again, and then accepted |

A later deploy adds three resources, whose edits are inside a value: the days of a lifecycle rule, an address
in a policy's condition, and a subscription.

After a change of wording, run this test with `UPDATE_EXPECTED=1`, and review the diff of the files.
"""

import html
import json
import os
import re
from collections import defaultdict
from datetime import UTC, datetime, timedelta
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from moto.iam.models import AWSManagedPolicy, iam_backends
from moto.moto_api._internal import mock_random

import send_digest.handler
from driftwarden.version import __version__
from tests.support import clock
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.clients import get_client
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import ACCOUNT
from tests.support.memory.memory_cloudtrail import MemoryCloudTrail
from tests.support.notifications.alerts import measure_email
from tests.support.notifications.digests import CONTEXT, run_page_function
from tests.support.scan.cloudtrail_records import build_record, build_role_session

EXPECTED = Path(__file__).with_name("expected")
ADMIN = "arn:aws:iam::aws:policy/AdministratorAccess"
SETTINGS = ("BlockPublicAcls", "BlockPublicPolicy", "IgnorePublicAcls", "RestrictPublicBuckets")
FACTS = {
    "approval": ("RevokeSecurityGroupIngress", '"looked at it"', "1 edit reverted, 4 edits remain"),
    "chat": ("ExpirationInDays: 365 -&gt; 17", "By ann@example.com", "revert approve PLAN_ID"),
    "digest": ("by ann@example.com", "150", "declares the live value"),
    "digest-page": ("by ann@example.com", "150", "declares the live value"),
    "email": ("ExpirationInDays: 365 -> 17", "198.51.100.7/32", "by ada@example.com"),
    "history-page": ("Made by eli@example.com", "Ended by ada@example.com", '"import"', '"looked at it"'),
    "report-page": ("9 open findings", "ExpirationInDays: 365 -> 17", "reader@example.net"),
    "status-page": ("9 open findings", "No open findings", "VisibilityTimeout: 30 -> 150"),
    "terminal": ("9 open findings", "ExpirationInDays: 17 -> 365", "by ada@example.com"),
}
"""What each output must say, written by hand. `UPDATE_EXPECTED` cannot change it."""
BUDGETS = {"email": (3_200, 1_250, 840, 2_037), "approval": (1_220, 1_500)}
"""The most characters that each email may have. See `measure_email`."""


def build_trust(*services: str) -> dict[str, Any]:
    statements = [
        {"Effect": "Allow", "Principal": {"Service": f"{name}.amazonaws.com"}, "Action": "sts:AssumeRole"}
        for name in services
    ]
    return {"Version": "2012-10-17", "Statement": statements}


class Shop:
    """A cdkd stack on moto. `outputs` collects what people read, by the name of its file."""

    def __init__(self, gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> None:
        self.gate = gate
        self.outputs: dict[str, list[str]] = defaultdict(list)
        self._cloudtrail = MemoryCloudTrail()
        self._event_numbers = count()
        self._answer = gate.calls.before
        monkeypatch.setattr(gate.calls, "before", self._intercept)

        self.s3 = gate.harness.s3
        self.iam = get_client("iam")
        self.ec2 = get_client("ec2")
        self.s3.create_bucket(Bucket="acme-receipts")
        self.block_public_access(is_blocked=True)
        self.group = self.ec2.create_security_group(GroupName="web", Description="web")["GroupId"]
        for name in ("shop-worker", "shop-jobs"):
            self.iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(build_trust("lambda")))
        self.deploy(jobs_trust=build_trust("lambda"))

    def deploy(self, jobs_trust: dict[str, Any], **others: tuple[str, str, Any]) -> None:
        blocked = {"PublicAccessBlockConfiguration": dict.fromkeys(SETTINGS, True)}
        declared: dict[str, tuple[str, str, Any]] = {
            "Firewall": ("EC2::SecurityGroup", self.group, {"GroupDescription": "web"}),
            "Jobs": ("IAM::Role", "shop-jobs", {"AssumeRolePolicyDocument": jobs_trust}),
            "Orders": ("SQS::Queue", self.gate.queues["Orders"], {"VisibilityTimeout": "30"}),
            "Receipts": ("S3::Bucket", "acme-receipts", blocked),
            "Worker": ("IAM::Role", "shop-worker", {"AssumeRolePolicyDocument": build_trust("lambda")}),
            **others,
        }
        resources = {
            name: {"resourceType": f"AWS::{kind}", "physicalId": physical_id, "properties": properties}
            for name, (kind, physical_id, properties) in declared.items()
        }
        now = int(datetime.now(UTC).timestamp() * 1000)
        state = {"version": 8, "stackName": "Shop", "region": "us-east-1", "resources": resources}
        body = json.dumps(state | {"outputs": {}, "lastModified": now})
        self.s3.put_object(Bucket="state", Key="cdkd/Shop/us-east-1/state.json", Body=body)

    def block_public_access(self, *, is_blocked: bool) -> dict[str, Any]:
        """Change the bucket, and return the request as CloudTrail logs it."""
        request: Any = {"PublicAccessBlockConfiguration": dict.fromkeys(SETTINGS, is_blocked)}
        self.s3.put_public_access_block(Bucket="acme-receipts", **request)
        return {"bucketName": "acme-receipts", **request}

    def log(self, session: str, service: str, operation: str, request: dict[str, Any]) -> None:
        """Log a write. `session` is a role and a session name, such as `Admin/ann@example.com`."""
        role, name = session.split("/")
        record = build_record(service, operation, request)
        record["eventID"] = f"event-{next(self._event_numbers)}"
        record["userIdentity"] = build_role_session(role, ACCOUNT, name)
        self._cloudtrail.log(record)

    def scan(self) -> dict[str, Any]:
        wait(30)
        event = {"stack": "Shop", "region": "us-east-1", "scheduledTime": datetime.now(UTC).isoformat()}
        response: dict[str, Any] = self.gate.harness.invoke(event)
        wait(30)
        return response

    def run(self, command: str) -> None:
        result = invoke_cli_without_capsys(*command.split())
        self.outputs["terminal"].append(f"$ driftwarden {command}\n{result.out}")

    def read_page(self, name: str, prefix: str) -> None:
        """Collect the text of the latest page with a prefix."""
        key = self.s3.list_objects_v2(Bucket="reports", Prefix=prefix)["Contents"][-1]["Key"]
        page = self.s3.get_object(Bucket="reports", Key=key)["Body"].read().decode()
        page = re.sub(r"(?s)<(head|script|style|select|svg)\b.*?</\1>", "", page)
        page = re.sub(r"</(li|p|summary)>|(?=<h2)", "\n", page.replace("<wbr>", ""))
        lines = html.unescape(re.sub("<[^>]*>", " ", page)).splitlines()
        self.outputs[name].append("\n".join(" ".join(line.split()) for line in lines if line.strip()))

    def read_everything(self) -> None:
        send_digest.handler.handler({}, CONTEXT)
        run_page_function([f"{ACCOUNT}/us-east-1/Shop"])
        self.run("drift Shop --strict")
        self.run("status --all")
        self.read_page("report-page", f"pages/{ACCOUNT}/")
        self.read_page("digest-page", "pages/digests/")
        self.read_page("status-page", "pages/status.html")

    def _intercept(self, operation: str, request: dict[str, Any]) -> Any:
        if operation == "LookupEvents":
            return self._cloudtrail.look_up_events(request)
        if operation == "Publish":
            self._collect_message(request)
        return self._answer(operation, request)

    def _collect_message(self, request: dict[str, Any]) -> None:
        message = json.loads(request["Message"])
        if content := message.get("content"):
            parts = [content["title"], content["description"], *content.get("nextSteps", [])]
            self.outputs["chat"].append("\n".join(parts))
            return
        name = "email"
        if "planId" in request.get("MessageAttributes", ()):
            name = "approval"
        elif "[digest]" in request["Subject"]:
            name = "digest"
        text = message.get("email", message["default"])
        self.outputs[name].append(f"Subject: {request['Subject']}\n\n{text}")


def wait(minutes: int) -> None:
    clock.freeze(datetime.now(UTC) + timedelta(minutes=minutes))


def make_edits(shop: Shop) -> None:
    ranges = {"IpRanges": [{"CidrIp": "0.0.0.0/0"}], "Ipv6Ranges": [{"CidrIpv6": "::/0"}]}
    ssh = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, **ranges}
    shop.ec2.authorize_security_group_ingress(GroupId=shop.group, IpPermissions=[ssh])
    logged = {
        "ipProtocol": "tcp",
        "fromPort": 22,
        "toPort": 22,
        "ipRanges": {"items": [{"cidrIp": "0.0.0.0/0"}]},
        "ipv6Ranges": {"items": [{"cidrIpv6": "::/0"}]},
    }
    request = {"groupId": shop.group, "ipPermissions": {"items": [logged]}}
    shop.log("Admin/bob@example.com", "ec2", "AuthorizeSecurityGroupIngress", request)

    shop.iam.attach_role_policy(RoleName="shop-worker", PolicyArn=ADMIN)
    shop.log(
        "Admin/ann@example.com", "iam", "AttachRolePolicy", {"roleName": "shop-worker", "policyArn": ADMIN}
    )

    request = shop.block_public_access(is_blocked=False)
    shop.log("Admin/eli@example.com", "s3", "PutBucketPublicAccessBlock", request)

    shop.iam.update_assume_role_policy(
        RoleName="shop-jobs", PolicyDocument=json.dumps(build_trust("lambda", "ec2"))
    )

    tune_queue(shop, 120)


def tune_queue(shop: Shop, seconds: int) -> None:
    shop.gate.drift("Orders", seconds=seconds)
    request = {"queueUrl": shop.gate.queues["Orders"], "attributes": {"VisibilityTimeout": str(seconds)}}
    shop.log("Tuner/job", "sqs", "SetQueueAttributes", request)


def revert_as_offered(shop: Shop) -> str:
    """Paste the alert's input into the gate, approve the plan, and return its id."""
    gate = shop.gate
    (offer,) = re.findall(r'\{"findings".*', shop.outputs["email"][0])
    plan = gate.plan(**json.loads(offer))
    gate.request_approval(plan, requested_at=datetime.now(UTC))
    gate.decide(plan)
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan, at=datetime.now(UTC))
    assert (
        shop.ec2.describe_security_groups(GroupIds=[shop.group])["SecurityGroups"][0]["IpPermissions"] == []
    )
    return str(plan["planId"])


def end_other_edits(shop: Shop) -> None:
    shop.iam.detach_role_policy(RoleName="shop-worker", PolicyArn=ADMIN)
    shop.log(
        "Admin/ann@example.com", "iam", "DetachRolePolicy", {"roleName": "shop-worker", "policyArn": ADMIN}
    )
    request = shop.block_public_access(is_blocked=True)
    shop.log("OnCall/ada@example.com", "s3", "PutBucketPublicAccessBlock", request)
    shop.scan()
    tune_queue(shop, 150)
    shop.scan()
    shop.run(f"accept {get_id('Orders')} --reason import --yes")
    shop.scan()
    shop.deploy(jobs_trust=build_trust("lambda", "ec2"))
    shop.scan()


def build_office_policy(*addresses: str) -> dict[str, Any]:
    statement = {
        "Sid": "Office",
        "Effect": "Allow",
        "Principal": "*",
        "Action": "s3:GetObject",
        "Resource": "arn:aws:s3:::acme-files/*",
        "Condition": {"IpAddress": {"aws:SourceIp": list(addresses)}},
    }
    return {"Version": "2012-10-17", "Statement": [statement]}


def configure_files(shop: Shop, days: int, policy: dict[str, Any]) -> None:
    rules: Any = [
        {"ID": name, "Status": "Enabled", "Filter": {"Prefix": f"{name}/"}, "Expiration": {"Days": count}}
        for name, count in (("drafts", 30), ("invoices", days))
    ]
    shop.s3.put_bucket_lifecycle_configuration(Bucket="acme-files", LifecycleConfiguration={"Rules": rules})
    shop.s3.put_bucket_policy(Bucket="acme-files", Policy=json.dumps(policy))


def edit_inside_values(shop: Shop) -> None:
    sns = get_client("sns")
    topic = sns.create_topic(Name="shop-events")["TopicArn"]
    shop.s3.create_bucket(Bucket="acme-files")
    policy = build_office_policy("203.0.113.0/24")
    configure_files(shop, 365, policy)
    rules = [
        {"Id": name, "Status": "Enabled", "Prefix": f"{name}/", "ExpirationInDays": days}
        for name, days in (("drafts", 30), ("invoices", 365))
    ]
    shop.deploy(
        build_trust("lambda", "ec2"),
        Events=("SNS::Topic", topic, {}),
        Files=("S3::Bucket", "acme-files", {"LifecycleConfiguration": {"Rules": rules}}),
        FilesPolicy=("S3::BucketPolicy", "acme-files", {"Bucket": "acme-files", "PolicyDocument": policy}),
    )
    assert shop.scan()["exitStatus"] == 0

    configure_files(shop, 17, build_office_policy("203.0.113.0/24", "198.51.100.7/32"))
    mock_random.seed(1)  # The subscription's id is a part of its finding's id.
    sns.subscribe(TopicArn=topic, Protocol="email", Endpoint="reader@example.net")
    shop.scan()


@pytest.fixture
def shop(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> Shop:
    variables = {
        "HAS_GATE": "true",
        "CHAT_TOPIC_ARN": gate.harness.topic,
        "CDKD_STATE_BUCKET": "state",
        "DRIFTWARDEN_REPORTS_BUCKET": "reports",
        "DIGEST_SETTINGS": json.dumps({"stacks": [f"{ACCOUNT}/us-east-1/Shop"], "owners": []}),
    }
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr("driftwarden.cloudtrail.event_history.REQUEST_INTERVAL_SECONDS", 0)
    clock.freeze(clock.START)
    # moto takes seconds to load all of AWS's managed policies.
    policy = AWSManagedPolicy("AdministratorAccess", ACCOUNT, "us-east-1", document="{}")  # type: ignore[abstract]
    iam_backends[ACCOUNT]["global"].managed_policies[ADMIN] = policy
    return Shop(gate, monkeypatch)


def check_output(name: str, text: str) -> None:
    assert [fact for fact in ("port 22", *FACTS[name]) if fact not in text] == [], name
    assert not re.search(r"(?m)^\s*[A-Za-z]$|\bNone\b", text), name
    assert text.count("```") % 2 == 0, name
    if name == "history-page":
        assert text.count(" in Shop ") == 5, "one row for each edit"


def test_each_output_describes_the_edits_and_their_ends(shop: Shop) -> None:
    assert shop.scan()["exitStatus"] == 0
    make_edits(shop)
    shop.scan()
    shop.read_everything()
    shop.run("explain Shop Receipts")
    shop.run("drift Shop --strict --revert --remove-undeclared --dry-run")
    plan_id = revert_as_offered(shop)
    end_other_edits(shop)
    wait(24 * 60)
    assert shop.scan()["exitStatus"] == 0
    shop.read_everything()
    shop.run("history")
    shop.read_page("history-page", "pages/history.html")
    edit_inside_values(shop)
    wait(24 * 60)
    shop.read_everything()
    shop.run("drift Shop --strict --revert --remove-undeclared --dry-run")

    for name, budgets in BUDGETS.items():
        sizes = list(map(measure_email, shop.outputs[name]))
        assert all(size <= budget for size, budget in zip(sizes, budgets, strict=True)), (name, sizes)

    actual = {}
    for name, texts in shop.outputs.items():
        text = f"\n\n{'=' * 80}\n\n".join(map(str.rstrip, texts))
        text = re.sub(r"https://\S*console[^\s`]+", "LINK", text).replace(__version__, "VERSION")
        text = re.sub(r"sgr-\w+", "sgr-0123", text).replace(shop.group, "sg-0123")
        actual[name] = text.replace(plan_id, "LONG_PLAN_ID").replace(plan_id[:12], "PLAN_ID") + "\n"
        check_output(name, actual[name])
        if os.environ.get("UPDATE_EXPECTED"):
            (EXPECTED / f"{name}.txt").write_text(actual[name], encoding="utf-8")
    assert sorted(actual) == sorted(file.stem for file in EXPECTED.iterdir())
    for name, text in actual.items():
        assert text == (EXPECTED / f"{name}.txt").read_text(encoding="utf-8"), name
