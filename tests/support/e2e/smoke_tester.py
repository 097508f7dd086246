"""A tester for `make smoke --email`, who reads the terminal and does what it says through the SDK."""

import json
import os
import re
import select
from dataclasses import dataclass, field
from typing import Any, Final
from urllib.parse import parse_qsl, urlsplit

import boto3

from scripts.demo.walkthrough import Inbox, format_message
from scripts.emulator.event_history import EditRecorder
from scripts.emulator.server import Emulator
from scripts.polling import poll

END_OF_OUTPUT: Final = b"\0"
_SECONDS: Final = 300


@dataclass
class ScriptedTester:
    """Takes each role, link and input from the screen or from a message.

    The emulator sends no email, so a queue subscribes to each topic to which `email` is subscribed.

    Attributes:
        credentials: The variables of the user who runs the test.
        policies: The managed and the inline policies of each role to which the tester has switched.
    """

    emulator: Emulator
    email: str
    credentials: dict[str, str]
    policies: dict[str, list[str]] = field(default_factory=dict)
    errors: list[Exception] = field(default_factory=list)
    _role: str = ""
    _alert: str = ""

    def answer_questions(self, screen: int) -> str:
        """Read a pseudo-terminal until `END_OF_OUTPUT`, and return what it showed."""
        shown, unanswered = b"", b""
        while END_OF_OUTPUT not in shown and select.select([screen], [], [], 3600)[0]:
            received = os.read(screen, 65536)
            shown += received
            unanswered += received
            if unanswered.rstrip().endswith((b"[y/N]:", b"[yes/no/skip]")):
                os.write(screen, self._answer(" ".join(unanswered.decode().replace("\a", "").split())))
                unanswered = b""
        return shown.removesuffix(END_OF_OUTPUT).decode().replace("\r", "")

    def _answer(self, text: str) -> bytes:
        try:
            if not text.endswith("[y/N]:"):
                self._follow(text)
        except Exception as error:
            self.errors.append(error)
            return b"no\n"
        return b"yes\n"

    def _follow(self, text: str) -> None:
        if link := re.search(r"https://signin\.aws\.amazon\.com/switchrole\S+", text):
            query = _parse_query(link[0])
            self._switch_role(query["account"], query["roleName"])
        if "three emails" in text:
            self._subscribe()
        elif edit := re.search(r"groupId=(\S+) .* rule for port (\d+) to (\S+),", text):
            self._edit_rule(*edit.groups())
        elif subject := re.search(r"Its subject is: (.*) Did you get", text):
            alert = self._inbox.wait_for("The alert", lambda body: body.get("subject") == subject[1])
            assert alert["severity"] == "high"
            self._alert = format_message(alert)
        elif label := re.search(r'the email\'s link "(.*?)"', text):
            self._open_link(label[1])
        elif page := re.search(r"https://\S+/s3/object/([^?]+)\S+", text):
            response = self._connect("s3").get_object(Bucket=page[1], Key=_parse_query(page[0])["prefix"])
            assert b"dwsample-" in response["Body"].read()
        elif "the JSON that follows the link" in text:
            self._start_execution(self._alert, r"start an execution at \S+ with: (\{.*\})")
        elif machine := re.search(r"running execution of this state machine: \S+/view/(\S+)", text):
            self._read_plan(machine[1])
        else:
            assert 'the JSON that follows "Approve:"' in text
            request = self._inbox.wait_for(
                "The request", lambda body: body.get("kind") == "approvalRequested"
            )
            self._start_execution(format_message(request), r"Approve: (\{.*\})")

    def _subscribe(self) -> None:
        sns, url = self.emulator.client("sns"), self.emulator.create_inbox("mailbox")
        queue = f"arn:aws:sqs:{self.emulator.region}:{self.emulator.account}:mailbox"
        subscriptions = sns.list_subscriptions()["Subscriptions"]
        topics = [item["TopicArn"] for item in subscriptions if item["Endpoint"] == self.email]
        assert len(topics) == 3
        for topic in topics:
            sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=queue)
        self._inbox = Inbox(self.emulator.client("sqs"), url)
        self._mailbox = url

    def delete_mailbox(self) -> None:
        """Delete the queue that stands in for the email address."""
        self.emulator.client("sqs").delete_queue(QueueUrl=self._mailbox)

    def _edit_rule(self, group: str, port: str, source: str) -> None:
        ec2 = self.emulator.for_author(self.email).client("ec2")
        rules = ec2.describe_security_group_rules(Filters=[{"Name": "group-id", "Values": [group]}])
        (rule,) = (r for r in rules["SecurityGroupRules"] if not r["IsEgress"] and r["ToPort"] == int(port))
        wider = {"IpProtocol": "tcp", "FromPort": int(port), "ToPort": int(port), "CidrIpv4": source}
        change = {"SecurityGroupRuleId": rule["SecurityGroupRuleId"], "SecurityGroupRule": wider}

        def log_as_cloudtrail(context: dict[str, Any], **_: Any) -> None:
            # CloudTrail wraps this request (wazuh/wazuh, issue 17814).
            request = {"GroupId": group, "SecurityGroupRule": change | {"tag": 1}}
            context["logged_parameters"] = {"ModifySecurityGroupRulesRequest": request}

        ec2.meta.events.register("before-call", log_as_cloudtrail)
        ec2.modify_security_group_rules(GroupId=group, SecurityGroupRules=[change])

    def _open_link(self, label: str) -> None:
        (identifier,) = re.findall(rf"{label}(?: \(.*\))?: https://\S+[=/](\S+)", self._alert)
        if label == "CloudTrail event":
            search = [{"AttributeKey": "EventId", "AttributeValue": identifier}]
            (event,) = self._connect("cloudtrail").lookup_events(LookupAttributes=search)["Events"]
            assert event["EventName"] == "ModifySecurityGroupRules"
        else:
            assert self._connect("ec2").describe_security_groups(GroupIds=[identifier])["SecurityGroups"]

    def _switch_role(self, account: str, name: str) -> None:
        self._role = f"arn:aws:iam::{account}:role/{name}"
        iam = self.emulator.client("iam")
        attached = iam.list_attached_role_policies(RoleName=name)["AttachedPolicies"]
        inline = iam.list_role_policies(RoleName=name)["PolicyNames"]
        self.policies[name.rpartition("-")[2]] = [*(item["PolicyName"] for item in attached), *inline]

    def _start_execution(self, message: str, input_pattern: str) -> None:
        machine = re.findall(r"start an execution at \S+/view/(\S+)", message)[0]
        client, emulator = self._connect("stepfunctions"), self.emulator
        EditRecorder(
            endpoint=emulator.endpoint,
            account=emulator.account,
            region=emulator.region,
            person=self.email,
            role=self._role.rpartition("/")[2],
        ).attach(client)
        text = re.findall(input_pattern, message)[0]
        arn = client.start_execution(stateMachineArn=machine, input=text)["executionArn"]
        poll(lambda: client.describe_execution(executionArn=arn)["status"] != "RUNNING", _SECONDS)
        assert client.describe_execution(executionArn=arn)["status"] == "SUCCEEDED"

    def _read_plan(self, machine: str) -> None:
        client = self._connect("stepfunctions")
        (run,) = client.list_executions(stateMachineArn=machine, statusFilter="RUNNING")["executions"]
        assert json.loads(client.describe_execution(executionArn=run["executionArn"])["input"])["review"]

    def _connect(self, service: str) -> Any:
        """Return a client of the role to which the tester last switched, or else of their own user."""
        options = {"region_name": self.emulator.region, "endpoint_url": self.emulator.endpoint}
        session = boto3.Session(
            self.credentials["AWS_ACCESS_KEY_ID"], self.credentials["AWS_SECRET_ACCESS_KEY"]
        )
        if self._role:
            sts = session.client("sts", **options)
            keys = sts.assume_role(RoleArn=self._role, RoleSessionName="console")["Credentials"]
            session = boto3.Session(keys["AccessKeyId"], keys["SecretAccessKey"], keys["SessionToken"])
        return session.client(service, **options)


def _parse_query(url: str) -> dict[str, str]:
    return dict(parse_qsl(urlsplit(url).query))
