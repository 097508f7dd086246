"""What cannot be compared is named. It is an incident only if the user can clear it."""

import json
import textwrap
from pathlib import Path
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.core.exit_codes import compute_exit_code, is_incomplete
from driftwarden.core.model import Outcome
from driftwarden.reports.builder import summarize
from tests.support.cloudformation.account import CUSTOM, QUEUE, UNKNOWN_VALUE, Account
from tests.support.memory.memory_aws import build_client_error

PASSWORD = "planted-Zq8vK2mX7rT4wB9n"
REFERENCE = "{{resolve:secretsmanager:db:SecretString:password}}"
DRIFT = ("drift", "Shop", "--source", "cloudformation")


class Requests:
    """Records operations, and fails those that end with a key of `errors`."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.sent: list[str] = []
        self.errors: dict[str, str] = {}
        original = BaseClient._make_api_call

        def call(client: Any, operation: str, params: Any) -> Any:
            self.sent.append(operation)
            for suffix, code in self.errors.items():
                if operation.endswith(suffix):
                    raise build_client_error(code, operation, message="injected")
            return original(client, operation, params)

        monkeypatch.setattr(BaseClient, "_make_api_call", call)


@pytest.fixture
def requests(account: Account, monkeypatch: pytest.MonkeyPatch) -> Requests:
    account.client("secretsmanager").create_secret(Name="db", SecretString=json.dumps({"password": PASSWORD}))
    return Requests(monkeypatch)


def deploy_user(account: Account) -> None:
    account.client("iam").create_user(UserName="ann")
    account.client("iam").create_login_profile(UserName="ann", Password=PASSWORD)
    user = ("AWS::IAM::User", "ann", {"LoginProfile": {"Password": REFERENCE}})
    account.cfn.deploy("Shop", {"Ann": user, "Jobs": (QUEUE, account.url, {"VisibilityTimeout": 30})})


def test_gaps_take_one_line_unless_verbose(account: Account) -> None:
    account.deploy_queue({f"NextYears{name}": 1 for name in "ABCDE"})
    result = account.run(*DRIFT)
    assert (result.status, result.out.count("\n"), "✓" in result.out) == (0, 3, False)
    assert "Jobs:NextYearsC and 2 more" in result.out
    assert account.run(*DRIFT, "--verbose").out.count("cannot read it") == 5
    rows = map(json.loads, account.run(*DRIFT, "--format", "jsonl").out.splitlines())
    assert [row["kind"] for row in rows] == ["gap"] * 5


@pytest.mark.parametrize("name", ["csv", "junit", "sarif", "markdown", "jsonl", "json", "html"])
def test_each_format_names_gaps_and_unsupported_resources(
    account: Account, requests: Requests, name: str
) -> None:
    requests.errors["GetResource"] = "UnsupportedActionException"
    resources = {"Jobs": (QUEUE, account.url, {"NextYears": 1}), "Novelty": ("AWS::New::Thing", "id", {})}
    account.cfn.deploy("Shop", resources)
    result = account.run(*DRIFT, "--format", name)
    assert (result.status, "NextYears" in result.out, "Novelty" in result.out) == (0, True, True)
    assert name != "junit" or result.out.count("<skipped") == 2


def test_revert_without_drift_names_the_gaps(account: Account) -> None:
    account.cfn.deploy("Shop", {"Jobs": (QUEUE, account.url, {"NextYears": 1})})
    assert "not compared: Jobs:NextYears" in account.run(*DRIFT, "--revert", "--yes").out


@pytest.mark.parametrize("kind", ["DBInstance", "DBCluster"])
def test_denied_secret_of_a_value_that_cannot_change_is_no_gap(
    account: Account, requests: Requests, kind: str
) -> None:
    """By default, the CDK takes the user name from the secret as well."""
    rds, is_cluster = account.client("rds"), kind == "DBCluster"
    declared = {"Engine": "aurora-postgresql"} if is_cluster else {"Engine": "postgres"}
    request = {**declared, f"{kind}Identifier": "db", "MasterUsername": "app", "MasterUserPassword": PASSWORD}
    if is_cluster:
        rds.create_db_cluster(**request)
    else:
        rds.create_db_instance(**request, DBInstanceClass="db.t4g.micro")
    declared |= {"MasterUsername": REFERENCE.replace("password", "username"), "MasterUserPassword": REFERENCE}
    account.cfn.deploy("Shop", {"Db": (f"AWS::RDS::{kind}", "db", declared)})
    requests.errors["GetSecretValue"] = "AccessDeniedException"
    (resource,) = account.scan().resources
    assert not is_incomplete(resource)
    assert [gap.path for gap in resource.gaps] == [("MasterUserPassword",)]


def test_write_only_secret_is_not_fetched(account: Account, requests: Requests) -> None:
    deploy_user(account)
    report = account.scan()
    assert [gap.path for gap in report.resources[0].gaps] == [("LoginProfile", "Password")]
    assert compute_exit_code([report]) == 0
    assert not [operation for operation in requests.sent if operation.endswith("GetSecretValue")]


@pytest.mark.usefixtures("requests")
def test_copy_of_a_write_only_secret_is_masked(account: Account) -> None:
    deploy_user(account)
    account.sqs.tag_queue(QueueUrl=account.url, Tags={"note": PASSWORD})
    output = account.run(*DRIFT).out
    assert "note" in output
    assert PASSWORD not in output


def test_denied_write_only_secret_does_not_block_a_revert(account: Account, requests: Requests) -> None:
    deploy_user(account)
    requests.errors["GetSecretValue"] = "AccessDeniedException"
    account.set_timeout(99)
    assert account.run(*DRIFT, "--revert", "--yes").status == 0
    assert account.get_timeout() == 30


def test_denied_secret_is_incomplete_until_the_printed_rule_acknowledges_it(
    account: Account, requests: Requests, tmp_path: Path
) -> None:
    account.deploy_function({"PASSWORD": REFERENCE, "MODE": "a"}, {"PASSWORD": PASSWORD, "MODE": "a"})
    requests.errors["GetSecretValue"] = "AccessDeniedException"
    result = account.run(*DRIFT)
    assert result.status == 2
    assert 'secrets = ["arn:aws:secretsmanager:' in " ".join(result.out.split())
    lines = result.out.splitlines()
    start = next(number for number, line in enumerate(lines) if "[[ignore]]" in line)
    rule, file = textwrap.dedent("\n".join(lines[start : start + 4])), tmp_path / "ignore.toml"
    file.write_text(f'{rule}\nvalue = "x"')
    assert account.run(*DRIFT, "--ignore-file", str(file)).status == 2
    file.write_text(rule)
    result = account.run(*DRIFT, "--ignore-file", str(file))
    assert (result.status, "Worker:Environment.Variables.PASSWORD" in result.out) == (0, True)
    account.set_variables(MODE="b")
    assert account.run(*DRIFT, "--ignore-file", str(file)).status == 1


@pytest.mark.parametrize(("path", "code"), [("*", 0), ("VisibilityTimeout", 2)])
def test_only_a_rule_for_every_path_acknowledges_a_failed_read(
    account: Account, requests: Requests, tmp_path: Path, path: str, code: int
) -> None:
    account.deploy_queue()
    requests.errors["GetQueueAttributes"] = "AccessDenied"
    (file := tmp_path / "ignore.toml").write_text(
        f'[[ignore]]\nlogical_id = "Jobs"\npath = "{path}"\nreason = "another team watches it"'
    )
    result = account.run(*DRIFT, "--ignore-file", str(file), "--json")
    assert (result.status, json.loads(result.out)[0]["notCompared"][0]["logicalId"]) == (code, "Jobs")


@pytest.mark.parametrize(
    ("kind", "physical_id", "error", "outcome"),
    [
        ("EC2::FlowLog", "fl-0a1b2c3d4e5f60718", "ResourceNotFoundException", Outcome.DELETED),
        (
            "EC2::FlowLog",
            "Shop-Log-1CY0505L88579",
            "ResourceNotFoundException",
            Outcome.NOT_SUPPORTED,
        ),
        (
            "EC2::FlowLog",
            "Shop-Log-1CY0505L88579",
            "InvalidRequestException",
            Outcome.NOT_SUPPORTED,
        ),
        ("EC2::FlowLog", "fl-0a1b2c3d4e5f60718", "AccessDeniedException", Outcome.NOT_COMPARED),
        ("SecretsManager::SecretTargetAttachment", "db", "AccessDeniedException", Outcome.NOT_SUPPORTED),
    ],
)
def test_unseen_id_and_optional_read_are_no_incident(
    account: Account, requests: Requests, kind: str, physical_id: str, error: str, outcome: Outcome
) -> None:
    account.cfn.deploy("Shop", {"It": (f"AWS::{kind}", physical_id, {}), "Lookup": CUSTOM})
    requests.errors["GetResource"] = error
    assert account.scan().resources[0].outcome is outcome


def test_revert_refuses_a_property_that_contains_an_unreadable_field(account: Account) -> None:
    account.client("s3").create_bucket(Bucket="data")
    rule = {"ID": "old", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}
    account.client("s3").put_bucket_lifecycle_configuration(
        Bucket="data", LifecycleConfiguration={"Rules": [rule]}
    )
    declared = {"Id": "old", "Status": "Enabled", "ExpirationInDays": 30, "NextYearsDays": 5}
    account.cfn.deploy(
        "Shop", {"Data": ("AWS::S3::Bucket", "data", {"LifecycleConfiguration": {"Rules": [declared]}})}
    )
    result = account.run(*DRIFT, "--revert", "--yes")
    assert "would also replace LifecycleConfiguration.Rules[0].NextYearsDays" in " ".join(result.out.split())
    assert account.find_drift()


def test_child_that_the_template_only_implies_is_a_gap(account: Account) -> None:
    sns = account.client("sns")
    topic = sns.create_topic(Name="alarms")["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="https", Endpoint="https://global.sns-api.chatbot.amazonaws.com")
    channel = ("AWS::Chatbot::SlackChannelConfiguration", "ops", {"SnsTopicArns": [topic]})
    account.cfn.deploy("Shop", {"Alarms": ("AWS::SNS::Topic", topic, {}), "Channel": channel})
    report = account.scan()
    (gap,) = report.resources[0].gaps
    assert (report.findings, gap.path[0], gap.fixable) == ((), "Subscriptions", False)


def test_record_group_is_compared_unless_a_record_cannot_be_located(account: Account) -> None:
    dns = account.client("route53")
    zone = dns.create_hosted_zone(Name="shop.example.", CallerReference="once")["HostedZone"]["Id"]

    def deploy(**fields: Any) -> None:
        record = {"Name": "www.shop.example.", "Type": "A", "TTL": 60, "ResourceRecords": ["192.0.2.1"]}
        group = {"HostedZoneName": "shop.example.", "RecordSets": [record | fields]}
        account.cfn.deploy(
            "Shop", {"Dns": ("AWS::Route53::RecordSetGroup", "Shop-Dns-1AB", group), "Lookup": CUSTOM}
        )

    deploy(TTL=UNKNOWN_VALUE)
    assert account.find_drift() == ['Dns:RecordSets."www.shop.example:A"']
    deploy(Name=UNKNOWN_VALUE)
    report = account.scan()
    assert (report.findings, "cannot be located" in report.resources[0].reason) == ((), True)
    deploy()
    dns.delete_hosted_zone(Id=zone)
    assert account.find_drift() == ["Dns:"]


def test_value_that_is_never_returned_is_listed_but_counts_as_checked(account: Account) -> None:
    arn = account.client("secretsmanager").create_secret(Name="key", SecretString=PASSWORD)["ARN"]
    secret = ("AWS::SecretsManager::Secret", arn, {"Name": "key", "SecretString": PASSWORD})
    account.cfn.deploy("Shop", {"Key": secret, "Jobs": (QUEUE, account.url, {"NextYears": 1})})
    text = account.run(*DRIFT).out
    assert ("Key:SecretString" in text, "1 of 2 resources fully checked" in text) == (True, True)
    assert summarize(account.scan().resources).checked == 1
