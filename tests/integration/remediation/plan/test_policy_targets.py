"""A policy resource with several targets is read and reverted at each of them."""

import json
from typing import Any

import pytest

from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.stacks import SourceKind
from driftwarden.keep.text.refusal import Refusal
from driftwarden.keep.values.eligibility import KeepCandidate, check_candidate
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.iam_documents import TRUST
from tests.support.reverts.sandbox import Sandbox


def build_policy(*actions: str, **fields: Any) -> dict[str, Any]:
    statements = [{"Effect": "Allow", "Action": action, "Resource": "*", **fields} for action in actions]
    return {"Version": "2012-10-17", "Statement": statements}


@pytest.mark.parametrize("edited", [0, 2])
@pytest.mark.parametrize(
    "actions", [("sqs:SendMessage",), ("sqs:SendMessage", "sqs:GetQueueUrl", "sqs:*"), ()]
)
def test_queue_policy_is_reverted_on_any_queue(
    sandbox: Sandbox, edited: int, actions: tuple[str, ...]
) -> None:
    sqs, policy = sandbox.client("sqs"), build_policy("sqs:SendMessage", "sqs:GetQueueUrl", Principal="*")
    urls = [
        sqs.create_queue(QueueName=name, Attributes={"Policy": json.dumps(policy)})["QueueUrl"]
        for name in "abc"
    ]
    sandbox.record("Policy", "AWS::SQS::QueuePolicy", urls[0], {"Queues": urls, "PolicyDocument": policy})
    text = json.dumps(build_policy(*actions, Principal="*")) if actions else ""
    sqs.set_queue_attributes(QueueUrl=urls[edited], Attributes={"Policy": text})
    assert sandbox.find_drift().keys() == {"Policy"}
    sandbox.revert()
    restored = sqs.get_queue_attributes(QueueUrl=urls[edited], AttributeNames=["Policy"])
    assert json.loads(restored["Attributes"]["Policy"]) == policy


def test_topic_policy_is_reverted_on_the_second_topic(sandbox: Sandbox) -> None:
    sns, policy = (
        sandbox.client("sns"),
        build_policy("sns:Publish", Principal={"Service": "s3.amazonaws.com"}),
    )
    topics = [sns.create_topic(Name=name)["TopicArn"] for name in "ab"]

    def put(topic: str, document: dict[str, Any]) -> None:
        sns.set_topic_attributes(TopicArn=topic, AttributeName="Policy", AttributeValue=json.dumps(document))

    for topic in topics:
        put(topic, policy)
    sandbox.record(
        "Policy", "AWS::SNS::TopicPolicy", ",".join(topics), {"Topics": topics, "PolicyDocument": policy}
    )
    sandbox.assert_round_trip(
        "Policy",
        lambda: put(topics[1], build_policy("sns:Publish", Principal="*")),
        expect=["PolicyDocument.Statement.@topic/b"],
    )


def test_inline_policy_of_groups_and_users_is_reverted_on_a_user(sandbox: Sandbox) -> None:
    iam, policy = sandbox.client("iam"), build_policy("s3:GetObject")
    iam.create_group(GroupName="team")
    iam.create_user(UserName="ann")
    iam.put_group_policy(GroupName="team", PolicyName="read", PolicyDocument=json.dumps(policy))

    def put(document: dict[str, Any]) -> None:
        iam.put_user_policy(UserName="ann", PolicyName="read", PolicyDocument=json.dumps(document))

    put(policy)
    sandbox.record(
        "Policy",
        "AWS::IAM::Policy",
        "read",
        {"PolicyName": "read", "Groups": ["team"], "Users": ["ann"], "PolicyDocument": policy},
    )
    sandbox.assert_round_trip(
        "Policy", lambda: put(build_policy("*")), expect=["PolicyDocument.Statement.@user/ann"]
    )


class TestSharedPolicy:
    """Three roles have copies of one inline policy."""

    ROLES = ("web", "jobs", "mail")
    DECLARED = build_policy("s3:GetObject")
    WIDER = build_policy("s3:GetObject", "s3:ListBucket", "s3:GetBucketTagging")

    @pytest.fixture(autouse=True, params=[True, False], ids=["captured", "not captured"])
    def deploy(self, sandbox: Sandbox, request: pytest.FixtureRequest) -> None:
        self.sandbox = sandbox
        self.iam = sandbox.client("iam")
        for role in self.ROLES:
            self.iam.create_role(RoleName=role, AssumeRolePolicyDocument=json.dumps(TRUST))
            self.put(role, self.DECLARED)
        declared = {"PolicyName": "read", "Roles": self.ROLES, "PolicyDocument": self.DECLARED}
        sandbox.record("Policy", "AWS::IAM::Policy", "read", declared, observed=request.param)
        sandbox.settings = ScanSettings(strict=True)

    def put(self, role: str, document: dict[str, Any]) -> None:
        self.iam.put_role_policy(RoleName=role, PolicyName="read", PolicyDocument=json.dumps(document))

    def revert(self) -> list[Any]:
        """Revert the stack, and return each role's document."""
        assert [(result.status, result.reason) for result in self.sandbox.revert()] == [("reverted", "")]
        responses = (self.iam.get_role_policy(RoleName=role, PolicyName="read") for role in self.ROLES)
        return [response["PolicyDocument"] for response in responses]

    def test_each_edited_copy_is_rated_and_reverted(self) -> None:
        self.put("web", self.WIDER)
        self.put("jobs", build_policy("*"))
        is_critical = {f.path[-1]: f.severity.level == "critical" for f in self.sandbox.scan().findings}
        assert is_critical == {"@role/web": False, "@role/jobs": True}
        assert self.revert() == [self.DECLARED] * 3

    @pytest.mark.parametrize("edit", [WIDER, build_policy("*")], ids=["same edit", "other edit"])
    def test_accepted_copy_hides_no_other_and_survives_a_revert(self, edit: dict[str, Any]) -> None:
        self.put("web", self.WIDER)
        self.sandbox.accept()
        assert self.sandbox.find_drift() == {}
        self.put("jobs", edit)
        assert self.sandbox.find_drift() == {"Policy": ["PolicyDocument.Statement.@role/jobs"]}
        assert self.revert() == [self.WIDER, self.DECLARED, self.DECLARED]

    def test_plan_shows_the_fields_of_each_edited_copy(self) -> None:
        self.put("web", self.WIDER)
        self.put("jobs", build_policy("*"))
        (step,) = self.sandbox.plan().resources
        fields = {change.path.rpartition("/")[2]: " ".join(change.fields) for change in step.changes}
        assert fields["jobs"].endswith('Action: "*" -> "s3:GetObject"')
        assert "s3:ListBucket" in fields["web"]

    @pytest.mark.parametrize("emptied", [["jobs"], ["jobs", "mail"]])
    def test_deleted_copy_is_not_restored_from_an_ignored_one(self, emptied: list[str]) -> None:
        rule = "[[ignore]]\ntype = '*'\npath = 'PolicyDocument.Statement.@role/web'\nreason = 'agreed'"
        self.sandbox.settings = ScanSettings(ignore=parse_rules(rule), strict=False)
        self.put("web", self.WIDER)
        for role in emptied:
            self.iam.delete_role_policy(RoleName=role, PolicyName="read")
        assert self.revert() == [self.WIDER, self.DECLARED, self.DECLARED]

    def test_copies_that_differ_in_other_fields_are_reverted_in_turn(self) -> None:
        self.put("web", self.WIDER)
        self.put("jobs", {**self.WIDER, "Id": "edited"})
        (reason,) = self.sandbox.list_refusal_reasons()
        assert "revert again" in reason
        self.revert()
        assert self.revert() == [self.DECLARED] * 3

    def test_one_edited_copy_is_not_kept_in_the_template(self) -> None:
        self.put("web", self.WIDER)
        (result,) = self.sandbox.scan_in_detail().results
        candidate = KeepCandidate(
            result=result,
            difference=result.differences[0],
            finding=result.findings[0],
            is_selected=True,
            is_named=True,
        )
        with pytest.raises(Refusal, match="other targets"):
            check_candidate(candidate, SourceKind.CDKD)
