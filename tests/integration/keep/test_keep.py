"""`driftwarden keep`, with live values that each test supplies in the form of the readers."""

import json
import re
import shlex
import shutil
import subprocess
import sys
from base64 import b64encode
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from textwrap import indent
from typing import Any

import pytest
import yaml

from driftwarden.core.model import ABSENT, DeletedResource, LiveResource
from driftwarden.core.property_paths import replace_value
from driftwarden.keep.template.sam_transform import expand_sam
from driftwarden.state.template.inputs import Lookups, StackInputs
from driftwarden.state.template.parser import parse_template
from driftwarden.state.template.resolver import TemplateResolver
from tests.support.cli.printed_commands import find_command
from tests.support.cli.runner import CliResult
from tests.support.cli.terminal import invoke_on_terminal
from tests.support.cloudformation.account import Account
from tests.support.cloudformation.assembly import get_verdicts
from tests.support.cloudformation.fake import NESTED, FakeStack
from tests.support.memory.memory_aws import build_client_error
from tests.support.tables import table

FILE = Path("template.yaml")
STACK_ID = "arn:aws:cloudformation:us-east-1:123456789012:stack/Shop/1"
SECRET = "maple9Lantern4quay"
SAM = "Transform: AWS::Serverless-2016-10-31\n"
WAIT = "Parameters:\n  Wait: {Type: Number, Default: 5, MaxValue: 100}\n"
STAGE = "Parameters:\n  Stage: {Type: String, Default: live}\n"
SIZES = "Mappings:\n  Sizes:\n    test:\n      Wait: 45\n    live:\n      Wait: 45  # agreed with billing\n"
ARN = "arn:aws:sqs:us-east-1:123456789012:shop-dead"
POLICY = "arn:aws:iam::aws:policy/AmazonSQSReadOnlyAccess"
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}


def declare(name: str, kind: str, *lines: str) -> str:
    properties = "    Properties:\n" + indent("\n".join(lines), " " * 6) + "\n" if lines else ""
    return f"  {name}:\n    Type: AWS::{kind}\n{properties}"


def queue(*lines: str, name: str = "Jobs") -> str:
    return declare(name, "SQS::Queue", *lines)


def function(*lines: str, kind: str = "Lambda") -> str:
    return declare("Worker", f"{kind}::Function", "Runtime: python3.12", "Handler: app.run", *lines)


@dataclass
class Exports(Lookups):
    values: dict[str, str]

    def get_export(self, name: str) -> str:
        return self.values[name]


@dataclass
class Shop:
    """A stack that is deployed from `FILE`."""

    account: Account
    live: dict[str, Any] = field(default_factory=dict)

    def deploy(self, *resources: str, head: str = "", name: str = "Shop") -> FakeStack:
        FILE.write_text(text := head + "Resources:\n" + "".join(resources))
        template = parse_template(text)
        parameters = {key: str(item["Default"]) for key, item in template.parameters.items()}
        if head.startswith(SAM):
            template = expand_sam(template, StackInputs(stack_id=STACK_ID, parameters=parameters))
        rows: dict[str, Any] = {}
        for key, item in template.resources.items():
            prefix = "https://sqs.us-east-1.amazonaws.com/123456789012/" if "SQS" in item["Type"] else ""
            rows[key] = (item["Type"], f"{prefix}shop-{key.lower()}", {})
        stack = self.account.cfn.deploy(name, rows, parameters=parameters)
        stack.template = template.document
        ids = {key: row[1] for key, row in rows.items()}
        inputs, lookups = (
            StackInputs.from_description(stack.description, ids),
            Exports(self.account.cfn.exports),
        )
        resolver = TemplateResolver(template, inputs, lookups)
        self.live = {key: resolver.resolve_resource(key).properties for key in rows}
        return stack

    def edit(self, logical_id: str, values: dict[str, Any]) -> None:
        for path, value in values.items():
            self.live[logical_id] = replace_value(self.live[logical_id], tuple(path.split(".")), value)

    def run(self, *options: str, stack: str = "Shop") -> CliResult:
        return self.account.run("keep", stack, "--template", str(FILE), *options)

    def keep(self, *options: str, status: int = 0) -> list[str]:
        """Patch the file, and return the changed lines without their indentation."""
        result = self.run("--write", "--json", "--show-values", *options)
        assert result.status == status, result.out + result.err
        report = json.loads(result.out)
        if report["written"] or report["parameters"]:
            self._check_with_predeploy(report)
        lines = report["diff"].splitlines()[2:]
        return [line[0] + line[1:].strip() for line in lines if line[0] in "+-"]

    def _check_with_predeploy(self, report: Any) -> None:
        """Check that `predeploy` finds the kept edits adopted, unless `keep` has warned of a replacement."""
        if "replace" in " ".join(report["notes"]):
            return
        template = parse_template(FILE.read_text())
        if "Transform" in template.document:
            defaults = {key: str(item["Default"]) for key, item in template.parameters.items()}
            inputs = StackInputs(stack_id=STACK_ID, parameters=defaults | report["parameters"])
            template = expand_sam(template, inputs)
        Path("kept.json").write_text(json.dumps(template.document))
        parameters = [f"--parameters={name}={value}" for name, value in report["parameters"].items()]
        verdicts = get_verdicts(self.account.run("predeploy", "kept.json", "Shop", "--json", *parameters))
        for item in report["findings"]:
            if item["status"] in ("kept", "needsParameter"):
                assert verdicts[f"{item['logicalId']}:{item['path']}"] == "adopted"

    def refuse(self, *options: str, stack: str = "Shop") -> str:
        """Check that nothing is kept, and return the reasons."""
        before = FILE.read_bytes()
        result = self.run("--write", "--json", *options, stack=stack)
        report = json.loads(result.out)
        assert (result.status, FILE.read_bytes(), report["parameters"]) == (2, before, {})
        assert SECRET not in result.out + result.err
        return " ".join(item["reason"] for item in report["findings"])


@pytest.fixture
def shop(account: Account, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shop:
    shop = Shop(account)

    def read(context: Any) -> Any:
        live = shop.live.get(context.record.logical_id)
        return DeletedResource() if live is None else LiveResource(live)

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("driftwarden.scan.resource.scanner.run_read", read)
    monkeypatch.setattr("driftwarden.scan.resource.scanner.find_parent_type", lambda _: None)
    return shop


@pytest.mark.parametrize(
    ("options", "answers", "timeout"),
    [([], ["n"], 30), ([], ["y"], 90), (["--yes"], [], 90), (["--json"], ["n"], 30), (["--json"], ["y"], 90)],
)
def test_write_asks_in_a_terminal_after_the_diff(
    shop: Shop, options: list[str], answers: list[str], timeout: int
) -> None:
    shop.deploy(queue("VisibilityTimeout: 30"))
    shop.edit("Jobs", {"VisibilityTimeout": 90})
    result = invoke_on_terminal(["keep", "Shop", "--template", str(FILE), "--write", *options], answers)
    assert "+      VisibilityTimeout: 90" in result.out.partition("[y/N]")[0]
    assert (result.status, f"VisibilityTimeout: {timeout}" in FILE.read_text()) == (0, True)
    assert ('"written": true' in result.out) == (options == ["--json"] and timeout == 90)


@pytest.mark.parametrize(
    ("arguments", "advice"),
    [
        ("Shop shop.yaml", "keep Shop --template shop.yaml"),
        ("shop.json Shop", "keep Shop --template shop.json"),
        ("Shop Jobs:DelaySeconds", "keep Shop --only Jobs:DelaySeconds"),
    ],
)
def test_second_argument_gets_the_option_that_it_needs(account: Account, arguments: str, advice: str) -> None:
    result = account.run("keep", *arguments.split())
    assert (result.status, advice in result.err) == (1, True)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le"])
def test_diff_is_printed_and_written_only_on_request(account: Account, tmp_path: Path, encoding: str) -> None:
    text = f"\ufeffResources:\n{queue('VisibilityTimeout: 30')}".rstrip().replace("\n", "\r\n")
    (file := tmp_path / FILE).write_bytes(text.encode(encoding))
    file.chmod(0o640)
    account.deploy_queue()
    account.set_timeout(90)
    command = find_command(account.run("explain", "Shop", "Jobs").out, "keep")
    command[command.index("FILE")] = str(file)

    assert "+      VisibilityTimeout: 90\n\\ No newline" in account.run(*command).out
    assert file.read_bytes().decode(encoding) == text
    assert "Other stacks that are deployed from this file" in account.run(*command, "--write").out
    assert (file.read_bytes().decode(encoding), file.stat().st_mode & 0o777) == (
        text.replace("30", "90"),
        0o640,
    )
    assert account.run(*command).out.startswith("already declared: Jobs:VisibilityTimeout")


def test_accepted_edit_is_kept_and_an_ignored_one_only_if_named(shop: Shop) -> None:
    shop.account.install_driftwarden()
    shop.deploy(queue("DelaySeconds: 5", "VisibilityTimeout: 30"))
    shop.edit("Jobs", {"VisibilityTimeout": 90})
    assert shop.account.run("drift", "Shop", "--accept", "--yes").status == 0
    shop.edit("Jobs", {"DelaySeconds": 9})
    Path("rules.toml").write_text(
        '[[ignore]]\nlogical_id = "Jobs"\npath = "DelaySeconds"\nreason = "set by a tool"\n'
    )
    options = ("--ignore-file", "rules.toml")
    assert shop.keep(*options) == ["-VisibilityTimeout: 30", "+VisibilityTimeout: 90"]
    assert shop.keep(*options, "--only", "Jobs:DelaySeconds") == ["-DelaySeconds: 5", "+DelaySeconds: 9"]


def test_alert_does_not_offer_the_command(account: Account, run_scanner: Callable[..., list[Any]]) -> None:
    account.deploy_queue()
    account.set_timeout(90)
    (alert,) = run_scanner()
    assert "driftwarden keep" not in json.dumps(alert)


@pytest.mark.parametrize(
    ("head", "value", "lines"),
    [
        ("", "'5'", ["-DelaySeconds: '5'", "+DelaySeconds: '9'"]),
        ("Mappings:\n  M:\n    a:\n      b: 5\n", "!FindInMap [M, a, b]", ["-b: 5", "+b: 9"]),
        (
            "Conditions:\n  C: !Equals [a, b]\n",
            "!If [C, 1, !Ref AWS::NoValue]",
            ["-DelaySeconds: !If [C, 1, !Ref AWS::NoValue]", "+DelaySeconds: !If [C, 1, 9]"],
        ),
    ],
)
def test_value_is_changed_where_it_comes_from(shop: Shop, head: str, value: str, lines: list[str]) -> None:
    shop.deploy(queue(f"DelaySeconds: {value}"), head=head)
    shop.edit("Jobs", {"DelaySeconds": 9})
    assert shop.keep() == lines


@table(
    "head, line, old, new",
    {
        "scalar with a comment": ("", "VisibilityTimeout: 45  # longer than one batch", "45", "300"),
        "undeclared value before a comment": (
            "# Order processing\n",
            "DelaySeconds: 5\n# Nothing else yet",
            "DelaySeconds: 5\n",
            "DelaySeconds: 5\n      VisibilityTimeout: 300\n",
        ),
        "mapping entry of this stage": (
            STAGE + SIZES,
            "VisibilityTimeout: !FindInMap [Sizes, !Ref Stage, Wait]",
            "45  # agreed",
            "300  # agreed",
        ),
        "branch of this stage": (
            STAGE + "Conditions:\n  IsLive: !Equals [!Ref Stage, live]\n",
            "VisibilityTimeout: !If [IsLive, 90, 45]",
            "90",
            "300",
        ),
    },
)
def test_rest_of_the_file_is_unchanged(shop: Shop, head: str, line: str, old: str, new: str) -> None:
    shop.deploy(queue(line), head=head)
    expected = FILE.read_text().replace(old, new)
    shop.edit("Jobs", {"VisibilityTimeout": 300})
    shop.keep()
    assert FILE.read_text() == expected


@table(
    "text",
    {
        "JSON": json.dumps(
            {"Resources": {"Jobs": {"Type": "AWS::SQS::Queue", "Properties": {"VisibilityTimeout": 45}}}},
            indent=3,
        ),
        "undeployed resource": "Resources:\n" + queue(name="Mail") + queue("VisibilityTimeout: 45"),
        "already has the edit": "Resources:\n" + queue("VisibilityTimeout: 300"),
    },
)
def test_file_need_not_be_the_deployed_text(shop: Shop, text: str) -> None:
    shop.deploy(queue("VisibilityTimeout: 45"))
    shop.edit("Jobs", {"VisibilityTimeout": 300})
    FILE.write_text(text)
    shop.keep()
    assert FILE.read_text() == text.replace("45", "300")


def test_added_rule_follows_the_declared_one(shop: Shop) -> None:
    rule = "- IpProtocol: tcp  # from the office\n  FromPort: 443\n  ToPort: 443\n  CidrIp: 10.8.0.0/16"
    shop.deploy(declare("Web", "EC2::SecurityGroup", "GroupDescription: web", "SecurityGroupIngress:", rule))
    before = FILE.read_text()
    rules = shop.live["Web"]["SecurityGroupIngress"]
    rules.append({"IpProtocol": "tcp", "FromPort": 8443, "ToPort": 8443, "CidrIp": "10.9.0.0/24"})
    assert len(shop.keep()) == 4
    assert FILE.read_text().startswith(before)
    assert yaml.safe_load(FILE.read_text())["Resources"]["Web"]["Properties"]["SecurityGroupIngress"] == rules


@pytest.mark.sam
def test_text_that_looks_like_another_type_stays_text(shop: Shop) -> None:
    head = SAM + "Globals:\n  Function:\n    Environment: {Variables: {LEVEL: info}}\n"
    shop.deploy(function("CodeUri: src/", kind="Serverless"), head=head)
    added = {"TRACE": "on", "MASK": "0022", "HINT": "a: b #c"}
    shop.edit("Worker", {"Environment.Variables": {"LEVEL": "info", **added}})
    assert len(shop.keep()) == 5
    worker = yaml.safe_load(FILE.read_text())["Resources"]["Worker"]
    assert worker["Properties"]["Environment"] == {"Variables": added}


@pytest.mark.sam
def test_web_function_with_local_code_does_not_stop_a_patch(shop: Shop) -> None:
    """The translator expands this type from version 1.115, and then rejects a local path."""
    lines = "FunctionName: site", "Runtime: nodejs24.x", "AuthType: IamAuth", "CodeUri: src/"
    site = declare("Site", "Serverless::WebFunction", *lines)
    stack = shop.deploy(site, queue("DelaySeconds: 5"), head=SAM)
    assert "src/" not in str(stack.template)
    shop.edit("Jobs", {"DelaySeconds": 9})
    shop.keep()
    assert FILE.read_text() == SAM + "Resources:\n" + site + queue("DelaySeconds: 9")


def test_added_child_is_refused(account: Account, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    sns = account.client("sns")
    topic = sns.create_topic(Name="news", Attributes={"DisplayName": "News"})["TopicArn"]
    account.cfn.deploy("Shop", {"News": ("AWS::SNS::Topic", topic, {"DisplayName": "News"})})
    FILE.write_text("Resources:\n" + declare("News", "SNS::Topic", "DisplayName: News"))
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=ARN)
    assert "and import it into the stack" in Shop(account).refuse()


def test_shared_parameter_changes_only_if_all_its_values_were_edited_alike(shop: Shop) -> None:
    shop.deploy(queue("DelaySeconds: !Ref Wait"), queue("DelaySeconds: !Ref Wait", name="Mail"), head=WAIT)
    shop.edit("Jobs", {"DelaySeconds": 9})
    assert "also supplies Mail:DelaySeconds" in shop.refuse()
    shop.edit("Mail", {"DelaySeconds": 8})
    shop.refuse()
    shop.edit("Mail", {"DelaySeconds": 9})
    result = shop.run()
    assert (result.status, "\n  Wait=9\n" in result.out, "@@" in result.out) == (0, True, False)


def test_parameter_is_not_reported_as_kept(shop: Shop) -> None:
    shop.deploy(queue("DelaySeconds: !Ref Wait", "VisibilityTimeout: 30"), head=WAIT)
    shop.edit("Jobs", {"DelaySeconds": 9, "VisibilityTimeout": 90})
    result = shop.run("--json")
    statuses = {item["path"]: item["status"] for item in json.loads(result.out)["findings"]}
    assert (result.status, statuses) == (0, {"DelaySeconds": "needsParameter", "VisibilityTimeout": "kept"})


@pytest.mark.parametrize(
    ("head", "value", "reason"),
    [
        (WAIT, 500, "MaxValue"),
        (WAIT + "Outputs:\n  Delay: {Value: !Sub 'in ${Wait}'}\n", 9, "also supplies Outputs.Delay"),
    ],
)
def test_parameter_is_refused(shop: Shop, head: str, value: int, reason: str) -> None:
    shop.deploy(queue("DelaySeconds: !Ref Wait"), head=head)
    shop.edit("Jobs", {"DelaySeconds": value})
    assert reason in shop.refuse()


def test_nested_stack_is_patched_but_its_parameters_belong_to_the_parent(shop: Shop) -> None:
    child = shop.deploy(queue("DelaySeconds: !Ref Wait", "VisibilityTimeout: 30"), head=WAIT, name="Inner")
    parent = shop.account.cfn.deploy("Shop", {"Child": (NESTED, child.arn, {"Parameters": {"Wait": 5}})})
    child.description |= {"ParentId": parent.arn, "RootId": parent.arn}
    shop.edit("Jobs", {"VisibilityTimeout": 90})
    assert "+      VisibilityTimeout: 90" in shop.run(stack="Shop~Child").out
    Path("parent.yaml").write_text("Resources: {}")
    result = shop.account.run("keep", "Shop", "--template", "parent.yaml")
    assert (result.status, "driftwarden keep 'Shop~Child' --template FILE" in result.out) == (2, True)
    nested = declare("Child", "CloudFormation::Stack", f"TemplateURL: ./{FILE}")
    Path("parent.yaml").write_text(f"Resources:\n{nested}")
    result = shop.account.run("keep", "Shop", "--template", "parent.yaml", "--source", "cloudformation")
    command = shlex.split(result.out.split("`")[1])[1:]
    assert "--source=cloudformation" in command
    assert "+      VisibilityTimeout: 90" in shop.account.run(*command).out
    shop.edit("Jobs", {"VisibilityTimeout": 30, "DelaySeconds": 9})
    assert "parent stack passes the parameter Wait" in shop.refuse(stack="Shop~Child")


def test_shared_anchor_is_refused(shop: Shop) -> None:
    shop.deploy(queue("DelaySeconds: &delay 5"), queue("DelaySeconds: *delay", name="Mail"))
    shop.edit("Mail", {"DelaySeconds": 9})
    assert "also supplies Jobs:DelaySeconds" in shop.refuse()


@pytest.mark.parametrize(
    ("head", "value", "other"),
    [
        ("Mappings:\n  M: {dev: &a {b: 5}, prod: *a}\n", "!FindInMap [M, prod, b]", "Mappings.M.dev"),
        ("Parameters:\n  Wait: {Type: Number, Default: &a 5}\n", "*a", "Parameters.Wait"),
        ("Conditions:\n  C: !Equals [a, a]\n", "!If [C, &a 5, *a]", "Jobs:DelaySeconds"),
    ],
)
def test_anchor_that_other_stacks_read_is_refused(shop: Shop, head: str, value: str, other: str) -> None:
    shop.deploy(queue(f"DelaySeconds: {value}"), head=head)
    shop.edit("Jobs", {"DelaySeconds": 9})
    assert f"also supplies {other}" in shop.refuse()


def test_removal_leaves_the_branches_of_other_stacks(shop: Shop) -> None:
    tags = ["Tags:", "- !If [C, {Key: a, Value: b}, !Ref AWS::NoValue]", "- {Key: c, Value: d}"]
    audit = declare("Audit", "Logs::LogGroup", "RetentionInDays: !If [C, 7, 30]")
    shop.deploy(audit, queue(*tags), head="Conditions:\n  C: !Equals [a, b]\n")
    shop.edit("Audit", {"RetentionInDays": 0})
    shop.edit("Jobs", {"Tags": []})
    assert shop.keep()[1:] == ['+RetentionInDays: !If [C, 7, !Ref "AWS::NoValue"]', "-- {Key: c, Value: d}"]


@pytest.mark.parametrize("value", ["!Sub '${Wait}.a'", "!Join [., [!Ref Wait, a]]"])
def test_changed_text_keeps_its_parameters_or_says_so(shop: Shop, value: str) -> None:
    shop.deploy(function(f"Description: {value}"), head=WAIT)
    shop.edit("Worker", {"Description": "5.b55.us-east-1"})
    assert "${Wait}.b55.${AWS::Region}" in shop.run("--show-values").out
    shop.edit("Worker", {"Description": "6.a"})
    assert "Description no longer uses the parameter Wait" in shop.run().out


def test_substitution_of_a_parameter_alone_changes_the_parameter(shop: Shop) -> None:
    shop.deploy(function("Description: !Sub '${Wait}'"), head=WAIT.replace(", MaxValue: 100", ""))
    shop.edit("Worker", {"Description": "9"})
    assert "\n  Wait=9\n" in shop.run().out
    shop.edit("Worker", {"Description": "nine"})
    assert "The Type of the parameter Wait" in shop.refuse()


@pytest.mark.parametrize(
    ("head", "value"),
    [
        ("Parameters:\n  DbPassword: {Type: String, Default: a}\n", "!Ref DbPassword"),
        ("Mappings:\n  M: {a: {DbPassword: b}}\n", "!FindInMap [M, a, DbPassword]"),
    ],
)
def test_value_whose_source_is_named_like_a_secret_is_refused(shop: Shop, head: str, value: str) -> None:
    shop.deploy(function(f"Environment: {{Variables: {{DB: {value}}}}}"), head=head)
    shop.edit("Worker", {"Environment.Variables.DB": SECRET})
    assert "dynamic reference" in shop.refuse()


def test_context_lines_show_no_secret_in_a_comment_or_of_another_stack(shop: Shop) -> None:
    head = f"Mappings:\n  M: {{dev: {{b: 5, c: x}}, prod: {{c: {SECRET}}}}}\n  # DB_PASSWORD: otter\n"
    shop.deploy(queue("DelaySeconds: !FindInMap [M, dev, b]"), head=head)
    added = function("Environment: {Variables: {PASSWORD: !FindInMap [M, dev, c], TOKEN: !Ref P}}")
    FILE.write_text("Parameters: {P: {Type: String, Default: heron}}\n" + FILE.read_text() + added)
    shop.edit("Jobs", {"DelaySeconds": 9})
    output = shop.run().out
    assert all(text in output for text in ("Default: ***", "prod: {c: ***}", "# DB_PASSWORD: ***"))


def test_unread_resource_does_not_look_as_if_it_had_no_edit(
    shop: Shop, monkeypatch: pytest.MonkeyPatch
) -> None:
    def read(context: Any) -> Any:
        if context.record.logical_id == "Mail":
            raise build_client_error("AccessDenied", "GetQueueAttributes")
        return LiveResource(shop.live["Jobs"])

    shop.deploy(queue("DelaySeconds: 5"), queue("DelaySeconds: 5", name="Mail"))
    monkeypatch.setattr("driftwarden.scan.resource.scanner.run_read", read)
    result = shop.run()
    assert (result.status, "Mail (AWS::SQS::Queue) was not fully compared" in result.err) == (1, True)
    shop.edit("Jobs", {"DelaySeconds": 9})
    assert shop.run("--only", "Jobs", "--only", "Mail").status == 1
    assert json.loads(shop.run("--json").out)["notCompared"] == ["Mail"]
    assert "not fully compared (see `drift`): Mail." in shop.run().out


def test_read_only_file_is_not_replaced(shop: Shop) -> None:
    shop.deploy(queue("DelaySeconds: 5"))
    shop.edit("Jobs", {"DelaySeconds": 9})
    FILE.chmod(0o444)
    assert "is read-only" in shop.run("--write").err
    assert "DelaySeconds: 5" in FILE.read_text()


def deploy_worker(shop: Shop, description: str = "old") -> None:
    """Deploy a function in a stack that has one of each kind of identifier."""
    values = {
        "Ledger": "ledger-prod",
        "Stage": "prod",
        "Size": "t3.large",
        "A": "twin-name",
        "B": "twin-name",
    }
    head = "Parameters:\n" + "".join(f"  {k}: {{Type: String, Default: {v}}}\n" for k, v in values.items())
    shop.account.cfn.exports |= {"Key": "key-0815", "Backup": "vault-0815", "Net": "sg-0a1b2c3d"}
    tags = "[{Key: a, Value: !ImportValue Key}, {Key: b, Value: !Sub 'orders-${Stage}'}]"
    shop.deploy(
        function(f"Description: {description}"),
        queue(f"Tags: {tags}", name="Dead"),
        queue("Tags: [{Key: a, Value: !Ref Worker}]"),
        queue("Tags: [{Key: a, Value: !ImportValue Backup}]", name="Spare") + "    Condition: C\n",
        head=head + "Conditions:\n  C: !Equals [!Ref Stage, prod]\n",
        name="Storefront",
    )


@pytest.mark.parametrize(
    ("old", "live", "written"),
    [
        ("old", ARN, "!GetAtt Dead.Arn"),
        ("old", "${a}-us-east-1", '!Sub "${!a}-${AWS::Region}"'),
        ("old", "arn:aws:s3:::ledger-prod/*", '!Sub "arn:${AWS::Partition}:s3:::${Ledger}/*"'),
        ("old", "Storefront-alarms", '!Sub "${AWS::StackName}-alarms"'),
        ("old", "/orders-prod/key", '!Sub "/orders-${Stage}/key"'),
        ("old", "alias/key-0815", '!Sub ["alias/${Value1}", {Value1: !ImportValue Key}]'),
        ("old", "ledger-products", "ledger-products"),
        ("old", "prod:GetItem", "prod:GetItem"),
        ("us-east-1/a", "us-east-1/b", "us-east-1/b"),
        ("!Ref Ledger", ARN, "!GetAtt Dead.Arn"),
        ("!ImportValue Key", ARN, "!GetAtt Dead.Arn"),
    ],
)
def test_identifiers_become_references(shop: Shop, old: str, live: str, written: str) -> None:
    deploy_worker(shop, old)
    shop.edit("Worker", {"Description": live})
    assert f"+      Description: {written}\n" in shop.run("--show-values", stack="Storefront").out


@pytest.mark.parametrize(
    ("live", "source"),
    [
        ("mail-prod", "Stage"),
        ("t3.large", "Size"),
        ("twin-name", "A"),
        ("us-east-1a", "AWS::Region"),
        ("shop-worker", "Worker"),
        (ARN.replace("dead", "jobs"), "Jobs.Arn"),
        (ARN.replace("dead", "spare"), "Spare.Arn"),
        ("vault-0815", "Fn::ImportValue"),
        ("sg-0a1b2c3d", "Fn::ImportValue"),
    ],
)
def test_identifier_without_a_safe_reference_reaches_no_other_stack(
    shop: Shop, live: str, source: str
) -> None:
    deploy_worker(shop)
    shop.edit("Worker", {"Description": live})
    assert f"would get this stack's value of {source}." in shop.refuse(stack="Storefront")


def test_identifier_in_another_property_does_not_excuse_a_new_one(shop: Shop) -> None:
    head = "Parameters:\n  Stage: {Type: String, Default: prod}\n"
    variables = "Environment: {Variables: {HELP: see-prod-runbook, MAIL: mail-prod}}"
    shop.deploy(function("Description: old", variables), head=head)
    shop.edit("Worker", {"Description": "ledger-prod"})
    assert "would get this stack's value of Stage." in shop.refuse()
    shop.edit("Worker", {"Description": "old", "Environment.Variables.MAIL": "post-prod"})
    assert "MAIL: post-prod" in shop.run("--show-values").out


@pytest.mark.parametrize("script", ["aws s3 ls --region us-east-1", "echo Zürich; ping us-east-1"])
def test_identifier_in_an_encoded_script_reaches_no_other_stack(shop: Shop, script: str) -> None:
    deploy_worker(shop)
    shop.edit("Worker", {"Description": b64encode(script.encode()).decode()})
    for options in ([], ["--only", "Worker:Description"]):
        assert "would get this stack's value of AWS::Region." in shop.refuse(*options, stack="Storefront")


@pytest.mark.parametrize(
    ("kind", "declared", "path"),
    [
        ("Lambda::Function", "Description: old", "Description"),
        ("EC2::LaunchTemplate", "LaunchTemplateData: {UserData: b2xk}", "LaunchTemplateData.UserData"),
    ],
)
def test_possible_secret_is_written_only_if_it_is_named(
    shop: Shop, kind: str, declared: str, path: str
) -> None:
    script = b64encode(b"#!/bin/sh\nsystemctl restart app").decode()
    shop.deploy(declare("Web", kind, declared))
    shop.edit("Web", {path: script})
    reason = shop.refuse()
    assert reason.startswith("The value is masked, because it may contain a secret.")

    result = shop.run("--write", *reason.removesuffix(".").split()[-2:])
    assert (result.status, script in FILE.read_text(), script in result.output) == (0, True, False)
    assert "The new value of Web may contain a secret" in result.output


def test_possible_secret_is_not_printed_as_a_parameter(shop: Shop) -> None:
    shop.deploy(function("Description: !Ref Stage"), head=STAGE)
    shop.edit("Worker", {"Description": "7c1e9b40d2a85f36e0b4c7d91a3f5e28"})
    assert "pass it as the stack parameter's value" in shop.refuse("--only", "Worker:Description")


@pytest.mark.parametrize("password", ["xK9#mP2", "aB3/x9Q+Lm2/Pq7=Zt5"])
def test_password_with_many_symbols_needs_only(shop: Shop, password: str) -> None:
    shop.deploy(function())
    shop.edit("Worker", {"Environment.Variables": {"SALT": password}})
    assert "The variable's value looks random" in shop.refuse()


@pytest.mark.parametrize("name", ["Roles", "Users"])
def test_attached_and_detached_principals_are_kept(shop: Shop, name: str) -> None:
    document = "PolicyDocument: {Statement: [{Effect: Allow, Action: 'sqs:ListQueues', Resource: '*'}]}"
    shop.deploy(declare("Limit", "IAM::ManagedPolicy", document, f"{name}: [worker, clerk]"))
    shop.edit("Limit", {name: ["worker", "clerk", "intern"]})
    assert shop.keep() == [f"-{name}: [worker, clerk]", f"+{name}: [worker, clerk, intern]"]
    shop.deploy(declare("Limit", "IAM::ManagedPolicy", document, f"{name}: [worker, clerk]"))
    shop.edit("Limit", {name: ["worker"]})
    assert shop.keep() == [f"-{name}: [worker, clerk]", f"+{name}: [worker]"]


def test_possible_export_is_refused_while_exports_cannot_be_listed(shop: Shop) -> None:
    shop.account.cfn.errors["ListExports"] = "AccessDenied"
    shop.deploy(function(), queue(name="Dead"))
    shop.edit("Worker", {"Description": "subnet-0a1b2c3d"})
    assert "Allow the caller cloudformation:ListExports" in shop.refuse()
    shop.edit("Worker", {"Description": f"ledger {ARN}"})
    assert '!Sub "ledger ${Dead.Arn}"' in shop.run("--show-values").out
    FILE.write_text(FILE.read_text() + queue("QueueName: !ImportValue Ledger", name="Mail"))
    assert "another stack's export" in shop.refuse()


@pytest.mark.parametrize(
    ("old", "reason"),
    [
        ("!Ref Dead", "the reference to Dead"),
        ("!Sub '${Dead.Arn}/*'", "the reference to Dead"),
        ("!ImportValue Key", "Fn::ImportValue"),
        ("!Join ['', [!If [C, one, two], x]]", "Fn::If"),
    ],
)
def test_literal_never_replaces_a_reference(shop: Shop, old: str, reason: str) -> None:
    deploy_worker(shop, old)
    shop.edit("Worker", {"Description": "other-us-east-1"})
    assert f"A hard-coded value would replace {reason}" in shop.refuse(stack="Storefront")


def test_reference_in_a_list_can_be_removed_but_not_replaced(shop: Shop) -> None:
    mounts = "FileSystemConfigs: [{Arn: !GetAtt Dead.Arn, LocalMountPath: /mnt/a}]"
    shop.deploy(function(mounts), queue(name="Dead"))
    shop.edit("Worker", {"FileSystemConfigs": [{"Arn": "other", "LocalMountPath": "/mnt/b"}]})
    assert "the reference to Dead" in shop.refuse()
    shop.edit("Worker", {"FileSystemConfigs": []})
    assert shop.keep() == [f"-{mounts}"]


def test_literal_does_not_replace_a_reference_that_moves_in_a_list(shop: Shop) -> None:
    shop.deploy(function("Layers: [base, !Ref Dead]"), queue(name="Dead"))
    shop.edit("Worker", {"Layers": ["other", "base"]})
    assert "the reference to Dead" in shop.refuse()


@pytest.mark.parametrize("live", [["x:1", "a:1", "y:1", "b:1"], ["b:1", "a:1"], ["a:2", "b:1"]])
def test_layers_are_kept_in_their_live_order(shop: Shop, live: list[str]) -> None:
    prefix = "arn:aws:lambda:us-east-1:123456789012:layer:"
    shop.deploy(function(f"Layers: ['{prefix}a:1', '{prefix}b:1']"))
    shop.edit("Worker", {"Layers": [prefix + name for name in live]})
    assert re.findall(r"layer:(\w:\d)", shop.keep()[-1]) == live


def test_id_under_another_key_does_not_replace_a_reference(shop: Shop) -> None:
    shop.deploy(declare("Out", "EC2::Route", "GatewayId: !Ref Dead"), queue(name="Dead"))
    shop.live["Out"] = {"GatewayId": "", "NatGatewayId": "nat-0a1b2c3d4e5f67890"}
    assert "the reference to Dead" in shop.refuse()


def test_generated_name_of_another_stack_is_refused(shop: Shop) -> None:
    deploy_worker(shop)
    shop.edit("Worker", {"Description": "Storefront-data-Orders-1X8K2M4P9Q7RT"})
    assert "a name that CloudFormation generated" in shop.refuse(stack="Storefront")


def test_new_deployment_names_the_api_to_change(shop: Shop) -> None:
    shop.deploy(
        declare("Api", "ApiGateway::RestApi", "Name: orders"),
        declare("Release", "ApiGateway::Deployment", "RestApiId: !Ref Api"),
        declare("Live", "ApiGateway::Stage", "RestApiId: !Ref Api", "DeploymentId: !Ref Release"),
    )
    shop.edit("Live", {"DeploymentId": "a1b2c3"})
    assert "Make the change in Api instead" in shop.refuse()


def test_opaque_variable_is_written_only_if_named(shop: Shop) -> None:
    shop.deploy(function(), queue(name="Dead"))
    shop.edit("Worker", {"Environment.Variables": {"SALT": "u8Fh2Lx9Qe4T", "DEAD": ARN, "LEVEL": "debug"}})
    assert shop.keep("--only", "Worker", status=2)[2:] == ["+DEAD: !GetAtt Dead.Arn", "+LEVEL: debug"]
    assert shop.keep("--only", "Worker:Environment.Variables.SALT") == ["+SALT: u8Fh2Lx9Qe4T"]


def test_policy_keeps_its_references_and_its_json_layout(shop: Shop) -> None:
    statement = '{"Effect": "Allow", "Resource": "*",\n          "Action": ["sqs:ListQueues"]}'
    shop.deploy(
        queue(name="Dead"),
        declare(
            "Access",
            "IAM::Role",
            "Policies:",
            "  - PolicyName: send",
            "    PolicyDocument:",
            "      Statement:",
            "        Effect: Allow",
            "        Action: sqs:SendMessage",
            "        Resource: !Sub ${Dead.Arn}",
            "  - PolicyName: list",
            "    PolicyDocument: |",
            f'      {{"Statement": [{statement}]}}',
        ),
    )
    send, listing = shop.live["Access"]["Policies"]
    send["PolicyDocument"]["Statement"]["Action"] = ["sqs:GetQueueUrl", "sqs:SendMessage"]
    listing["PolicyDocument"] = json.loads(listing["PolicyDocument"])
    listing["PolicyDocument"]["Statement"][0]["Action"].append("sns:ListTopics")
    assert [line for line in shop.keep() if line[0] == "+"] == [
        '+Action: ["sqs:SendMessage", "sqs:GetQueueUrl"]',
        '+"Action": ["sqs:ListQueues", "sns:ListTopics"]}]}',
    ]


def test_stand_in_removes_the_property_and_predeploy_agrees(shop: Shop) -> None:
    shop.deploy(declare("Audit", "Logs::LogGroup", "RetentionInDays: 14"))
    shop.edit("Audit", {"RetentionInDays": 0})
    Path("new.yaml").write_text(FILE.read_text().replace("14", "30"))
    assert "remove RetentionInDays from the template" in shop.account.run("predeploy", "new.yaml", "Shop").out
    assert shop.keep() == ["-Properties:", "-RetentionInDays: 14"]


def test_on_demand_table_declares_no_capacity(shop: Shop) -> None:
    units = "ProvisionedThroughput: {ReadCapacityUnits: 5, WriteCapacityUnits: 5}"
    shop.deploy(declare("Orders", "DynamoDB::Table", units))
    zeros = {"ReadCapacityUnits": 0, "WriteCapacityUnits": 0}
    shop.edit("Orders", {"BillingMode": "PAY_PER_REQUEST", "ProvisionedThroughput": zeros})
    Path("new.yaml").write_text(FILE.read_text().replace("5", "7"))
    assert "remove ProvisionedThroughput from" in shop.account.run("predeploy", "new.yaml", "Shop").out
    assert shop.keep() == [f"-{units}", "+BillingMode: PAY_PER_REQUEST"]


def test_on_demand_stream_declares_no_shards(shop: Shop) -> None:
    shop.deploy(
        declare("Clicks", "Kinesis::Stream", "ShardCount: 1", "StreamModeDetails: {StreamMode: PROVISIONED}")
    )
    shop.edit("Clicks", {"StreamModeDetails.StreamMode": "ON_DEMAND", "ShardCount": ABSENT})
    assert shop.keep() == [
        "-ShardCount: 1",
        "-StreamModeDetails: {StreamMode: PROVISIONED}",
        "+StreamModeDetails: {StreamMode: ON_DEMAND}",
    ]
    assert shop.account.run("predeploy", str(FILE), "Shop").status == 0


def test_route_gets_another_kind_of_target(shop: Shop) -> None:
    route = ("RouteTableId: rtb-1", "DestinationCidrBlock: 10.9.0.0/16", "NatGatewayId: nat-1")
    shop.deploy(declare("Out", "EC2::Route", *route))
    shop.edit("Out", {"NatGatewayId": ABSENT, "TransitGatewayId": "tgw-1"})
    assert shop.keep() == ["-NatGatewayId: nat-1", "+TransitGatewayId: tgw-1"]
    assert shop.account.run("predeploy", str(FILE), "Shop").status == 0
    FILE.write_text(FILE.read_text().replace("tgw-1", "tgw-2"))
    assert "OVERWRITTEN: Out:NatGatewayId" in shop.account.run("predeploy", str(FILE), "Shop").out


def test_domain_is_upgraded_only_with_its_update_policy(shop: Shop) -> None:
    shop.deploy(declare("Search", "OpenSearchService::Domain", "EngineVersion: OpenSearch_2.11"))
    shop.edit("Search", {"EngineVersion": "OpenSearch_2.19"})
    assert "replaces the resource" in shop.refuse()
    FILE.write_text(FILE.read_text() + "    UpdatePolicy: {EnableVersionUpgrade: true}\n")
    assert "replace" not in shop.run().output
    assert shop.keep() == ["-EngineVersion: OpenSearch_2.11", "+EngineVersion: OpenSearch_2.19"]


def test_other_side_of_an_exclusion_is_written_from_the_live_resource(shop: Shop) -> None:
    shop.deploy(declare("Slow", "CloudWatch::Alarm", "MetricName: Latency", "Statistic: Sum"))
    shop.edit("Slow", {"Statistic": "", "ExtendedStatistic": "p99"})
    assert shop.keep("--only", "Slow:Statistic") == ["-Statistic: Sum", "+ExtendedStatistic: p99"]


@pytest.mark.parametrize(
    ("resource", "values", "reason"),
    [
        (declare("It", "Logs::LogGroup", "RetentionInDays: 14"), {"RetentionInDays": 15}, "violates `enum`"),
        (
            declare("It", "CloudWatch::Alarm", "Statistic: Sum"),
            {"Statistic": "Average", "ExtendedStatistic": "p9"},
            "has both",
        ),
        (declare("It", "SQS::Queue", "FifoQueue: true"), {"FifoQueue": False}, "would replace"),
        (
            declare("It", "SSM::Parameter", 'Value: !Sub "a\\n${AWS::Region}"'),
            {"Value": "b"},
            "Fn::Sub builds",
        ),
        (
            declare("It", "Lambda::Function"),
            {"Environment.Variables.DB_PASSWORD": SECRET},
            "dynamic reference",
        ),
    ],
)
def test_unsafe_value_is_refused(shop: Shop, resource: str, values: dict[str, Any], reason: str) -> None:
    shop.deploy(resource)
    shop.edit("It", values)
    assert reason in shop.refuse()


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        ("5", "7", "undeployed change"),
        ("Jobs", "Mail", "does not declare"),
        ("Resources", "Transform: Count\nResources", "transform other than SAM"),
    ],
)
def test_file_that_differs_from_the_stack_is_refused(shop: Shop, old: str, new: str, reason: str) -> None:
    shop.deploy(queue("DelaySeconds: 5"))
    shop.edit("Jobs", {"DelaySeconds": 9})
    FILE.write_text(FILE.read_text().replace(old, new))
    assert reason in shop.refuse()


def test_deletion_and_managed_stack_are_refused(shop: Shop) -> None:
    shop.deploy(queue())
    shop.live.clear()
    assert "was deleted" in shop.refuse()
    shop.deploy(queue("DelaySeconds: 5"), name="StackSet-Base")
    shop.edit("Jobs", {"DelaySeconds": 9})
    assert "managed by CloudFormation StackSets" in shop.refuse(stack="StackSet-Base")


def test_critical_finding_cannot_hide_behind_another_one(shop: Shop) -> None:
    shop.deploy(declare("Web", "EC2::SecurityGroup", "GroupDescription: web"))
    shop.edit("Web", {"SecurityGroupIngress": [SSH, SSH | {"CidrIp": "10.0.0.0/24"}]})
    result = shop.run("--only", "Web:SecurityGroupIngress", "--json")
    report = json.loads(result.out)
    assert (result.status, "10.0.0.0/24" in report["diff"], "0.0.0.0/0" in report["diff"]) == (2, True, False)
    assert any("may overwrite" in note for note in report["notes"])
    (critical,) = [item["id"] for item in report["findings"] if item["status"] == "refused"]
    assert '+CidrIp: "0.0.0.0/0"' in shop.keep("--only", critical)


def test_first_outbound_rule_is_refused_because_it_would_end_the_default_rule(shop: Shop) -> None:
    shop.deploy(declare("Web", "EC2::SecurityGroup", "GroupDescription: web", "VpcId: vpc-1"))
    shop.edit("Web", {"SecurityGroupEgress": [SSH | {"CidrIp": "10.0.0.0/24"}]})
    assert "removes its default elements" in shop.refuse()


def test_switch_that_only_the_api_has_is_left_out(shop: Shop) -> None:
    shop.deploy(declare("Orders", "DynamoDB::Table", "BillingMode: PAY_PER_REQUEST"))
    shop.edit("Orders", {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}})
    assert shop.keep() == ["+StreamSpecification:", "+StreamViewType: KEYS_ONLY"]


def test_strategy_that_replaces_a_launch_type_is_kept_with_it(shop: Shop) -> None:
    shop.deploy(declare("Web", "ECS::Service", "TaskDefinition: web:1", "LaunchType: FARGATE"))
    # A scan reports the launch type, but not this strategy.
    strategy = [{"CapacityProvider": "FARGATE", "Weight": 1, "Base": 0}]
    shop.edit("Web", {"LaunchType": ABSENT, "CapacityProviderStrategy": strategy})
    assert shop.keep()[:3] == [
        "-LaunchType: FARGATE",
        "+CapacityProviderStrategy:",
        "+- CapacityProvider: FARGATE",
    ]


def test_dependent_field_keeps_its_undeployed_change(shop: Shop) -> None:
    shop.deploy(declare("Slow", "CloudWatch::Alarm", "EvaluationPeriods: 3", "DatapointsToAlarm: 1"))
    shop.edit("Slow", {"EvaluationPeriods": 5})
    FILE.write_text(FILE.read_text().replace("Alarm: 1", "Alarm: 2"))
    assert "undeployed change of DatapointsToAlarm" in shop.refuse()


def test_context_lines_show_no_mapping_entry_that_supplies_a_password(shop: Shop) -> None:
    head = f"Mappings:\n  M:\n    a: {{b: 5, c: {SECRET}}}\n"
    variables = "Environment: {Variables: {DB_PASSWORD: !FindInMap [M, a, c]}}"
    shop.deploy(function("Timeout: !FindInMap [M, a, b]", variables), head=head)
    shop.edit("Worker", {"Timeout": 9})
    assert shop.keep()[1] == "+a: {b: 9, c: ***}"


def test_dependent_findings_wait_but_keyed_elements_do_not(shop: Shop) -> None:
    shop.deploy(queue("DelaySeconds: !Ref Wait", "VisibilityTimeout: 30"), head=WAIT)
    shop.edit("Jobs", {"DelaySeconds": 500, "VisibilityTimeout": 90, "Tags": [{"Key": "a", "Value": "on"}]})
    assert shop.keep(status=2) == ["+Tags:", "+- Key: a", '+Value: "on"']


def test_context_lines_show_no_secret(shop: Shop) -> None:
    head = (
        "Mappings:\n  M: {a: {b: 5}}\nParameters:\n  Partner: {Type: String, NoEcho: true, Default: otter}\n"
    )
    level = "LEVEL: info  # password: otter"  # A masked line changes, so the diff keeps all of its context.
    variables = ["DB_PASSWORD: >-", f"  {SECRET}", level, "API_TOKEN: !Sub 'heron${AWS::Region}'"]
    shop.deploy(
        function(
            "Timeout: !FindInMap [M, a, b]", "Environment:", "  Variables:", *(f"    {v}" for v in variables)
        ),
        head=head,
    )
    shop.edit("Worker", {"Timeout": 9, "Environment.Variables.LEVEL": "debug"})
    output = shop.run("--write").out
    assert all(text in output for text in ("Partner", "DB_PASSWORD", "API_TOKEN", "+          LEVEL: debug"))
    assert not any(text in output for text in (SECRET, "otter", "heron"))
    assert SECRET in FILE.read_text()


@pytest.mark.parametrize("metadata", ["", "    Metadata: {'aws:cdk:path': Shop/Worker/Resource}\n"])
def test_result_line_has_the_severity_and_title_but_no_secret(shop: Shop, metadata: str) -> None:
    head = f"Parameters:\n  Partner: {{Type: String, NoEcho: true, Default: {SECRET}}}\n"
    variables = "Environment: {Variables: {DB_PASSWORD: old, PARTNER: !Ref Partner}}"
    shop.deploy(function("Timeout: 3", "Description: old", variables) + metadata, head=head)
    edits = {"Timeout": 9, "Description": SECRET, "Environment.Variables.DB_PASSWORD": "heron7Quill2"}
    shop.edit("Worker", edits)
    output = " ".join(shop.run().out.split())
    assert re.search(r"Worker:Timeout \(\S+\), MEDIUM: Timeout changed from 3 to 9", output)
    assert re.search(r"Worker:Description \(\S+\), [A-Z]+: \w", output)
    assert re.search(r"DB_PASSWORD \(\S+\), [A-Z]+: \w", output)
    assert not any(text in output for text in (SECRET, "heron"))


def test_cdk_app_gets_advice(shop: Shop) -> None:
    shop.deploy(queue("DelaySeconds: 5") + "    Metadata: {'aws:cdk:path': Shop/Jobs/Resource}\n")
    shop.edit("Jobs", {"DelaySeconds": 9, "Tags": [{"Key": "team", "Value": "orders"}]})
    frames = ["new Queue (/app/node_modules/aws-cdk-lib/queue.js:1:9)", "new Shop (/app/shop.ts:12:5)"]
    trace = {"/Shop/Jobs/Resource": [{"type": "aws:cdk:creationStack", "data": frames}]}
    Path("cdk.out").mkdir()
    Path("cdk.out/Shop.metadata.json").write_text(json.dumps(trace))
    result = shop.account.run("keep", "Shop")
    assert (result.status, result.out.count("advice: Jobs:")) == (0, 2)
    output = result.out
    assert "construct: Shop/Jobs/Resource\n    source: /app/shop.ts:12\n" in output
    assert 'set Tags.team to: "orders"' in output


@pytest.mark.parametrize(
    "arguments",
    [
        *(f"Shop --template app.{suffix}" for suffix in ("py", "ts", "js", "mjs", "java", "cs", "go")),
        "Shop --template cdk.json",
        "--template app.py",
        "Shop lib/shop.ts",
        "app.py Shop",
    ],
)
def test_cdk_source_file_gets_the_steps_for_a_cdk_app(account: Account, arguments: str) -> None:
    result = account.run("keep", *arguments.split())
    assert (result.status, "Run `cdk synth`" in result.err) == (1, True)
    assert "`driftwarden keep STACK` there, without --template" in result.err


@pytest.mark.parametrize("template", ["build", "build/Shop.template.json"])
def test_synthesized_template_without_path_metadata_is_not_changed(shop: Shop, template: str) -> None:
    text = json.dumps(shop.deploy(queue("DelaySeconds: 5")).template)
    shop.edit("Jobs", {"DelaySeconds": 9})
    Path("build").mkdir()
    Path("build/cdk.out").write_text('{"version": "36.0.0"}')
    (file := Path("build/Shop.template.json")).write_text(text)
    result = shop.account.run("keep", "Shop", "--template", template, "--write")
    assert (result.status, file.read_text()) == (0, text)
    assert "set DelaySeconds to: 9\nChange the CDK app" in result.out


def test_handwritten_template_beside_a_cdk_app_is_changed(shop: Shop) -> None:
    shop.deploy(queue("DelaySeconds: 5"))
    shop.edit("Jobs", {"DelaySeconds": 9})
    Path("cdk.out").mkdir()
    Path("cdk.out/cdk.out").write_text('{"version": "36.0.0"}')
    assert shop.keep() == ["-DelaySeconds: 5", "+DelaySeconds: 9"]


def test_cdk_advice_has_only_the_change_and_names_constructs(shop: Shop) -> None:
    grant = "{Effect: Allow, Action: ['sqs:SendMessage'], Resource: '*'}"
    shop.deploy(
        queue(name="Dead") + "    Metadata: {'aws:cdk:path': Shop/Dead/Resource}\n",
        declare(
            "Access",
            "IAM::Role",
            f"Policies: [{{PolicyName: own, PolicyDocument: {{Statement: [{grant}]}}}}]",
        ),
    )
    added = {"Effect": "Allow", "Action": "sqs:GetQueueUrl", "Resource": ARN}
    statements = [{"Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*"}, added]
    shop.edit("Access", {"Policies": [{"PolicyName": "own", "PolicyDocument": {"Statement": statements}}]})
    (entry,) = json.loads(shop.account.run("keep", "Shop", "--json").out)["findings"]
    statement = added | {"Resource": "<Shop/Dead/Resource.Arn>"}
    assert entry["value"] == {"add": {"PolicyDocument": {"Statement": [statement]}}}


@pytest.mark.parametrize(
    ("live", "declared", "is_inline", "verdict"),
    [
        ({}, "office", True, "adopted"),
        ({}, "from 10.0.0.0/24:22", False, "adopted"),
        ({"Description": "hotfix"}, "from 10.0.0.0/24:22", True, "adopted"),
        ({"Description": "hotfix"}, "office", True, "overwritten"),
    ],
)
def test_predeploy_accepts_the_description_that_the_cdk_adds(
    shop: Shop, live: dict[str, str], declared: str, verdict: str, *, is_inline: bool
) -> None:
    template = shop.deploy(declare("Web", "EC2::SecurityGroup", "GroupDescription: web")).template
    rule = SSH | {"CidrIp": "10.0.0.0/24"}
    shop.edit("Web", {"SecurityGroupIngress": [rule | live]})
    rule, new = rule | {"Description": declared}, json.loads(json.dumps(template))
    if is_inline:
        new["Resources"]["Web"]["Properties"]["SecurityGroupIngress"] = [rule]
    else:
        properties = rule | {"GroupId": {"Ref": "Web"}}
        new["Resources"]["Rule"] = {"Type": "AWS::EC2::SecurityGroupIngress", "Properties": properties}
    Path("new.json").write_text(json.dumps(new))
    (stack,) = json.loads(shop.account.run("predeploy", "new.json", "Shop", "--json").out)["stacks"]
    assert [item["verdict"] for item in stack["findings"]] == [verdict]


@pytest.mark.sam
def test_sam_values_are_set_on_the_owner(shop: Shop) -> None:
    head = SAM + "Globals:\n  Function:\n    Timeout: 10\n    Environment: {Variables: {A: x, B: x}}\n"
    event = "Events:\n  Tick:\n    Type: Schedule\n    Properties:\n      Schedule: rate(1 day)"
    shop.deploy(function("CodeUri: src/", event, kind="Serverless"), head=head)
    shop.edit("Worker", {"Timeout": 60, "Environment.Variables.A": "z", "TracingConfig.Mode": "Active"})
    shop.edit("WorkerTick", {"ScheduleExpression": "rate(2 days)"})
    shop.live["WorkerRole"]["ManagedPolicyArns"].append(POLICY)
    assert set(shop.keep()) == {
        *("+Timeout: 60", "+Environment:", "+Variables:", "+A: z", "+Tracing: Active"),
        *("-Schedule: rate(1 day)", '+Schedule: "rate(2 days)"', "+Policies:", f"+- {POLICY}"),
    }


@pytest.mark.sam
def test_literal_does_not_override_a_reference_in_sam_globals(shop: Shop) -> None:
    head = SAM + "Globals:\n  Function:\n    Environment: {Variables: {QUEUE: !Ref Dead}}\n"
    head += "    Tags: {queue: !Ref Dead}\n"
    shop.deploy(function("CodeUri: src/", kind="Serverless"), queue(name="Dead"), head=head)
    shop.edit("Worker", {"Environment.Variables.QUEUE": "other"})
    shop.live["Worker"]["Tags"][-1]["Value"] = "other"
    assert shop.refuse().count("the reference to Dead") == 2


@pytest.mark.sam
def test_sam_role_belongs_to_its_function_despite_a_similar_name(shop: Shop) -> None:
    worker = function("CodeUri: src", kind="Serverless")
    shop.deploy(worker, worker.replace("Worker", "WorkerR"), head=SAM)
    attached = shop.live["WorkerRole"]["ManagedPolicyArns"]
    shop.edit("WorkerRole", {"ManagedPolicyArns": [*attached, POLICY]})
    assert shop.keep() == ["+Policies:", f"+- {POLICY}"]


@pytest.mark.sam
def test_sam_policy_template_is_refused(shop: Shop) -> None:
    policies = "Policies: [{SQSPollerPolicy: {QueueName: jobs}}]"
    shop.deploy(function("CodeUri: src/", policies, kind="Serverless"), head=SAM)
    shop.live["WorkerRole"]["Policies"][0]["PolicyDocument"]["Statement"][0]["Action"].append(
        "sqs:ListQueues"
    )
    assert "SAM policy template" in shop.refuse()


@pytest.mark.sam
def test_edit_that_would_move_a_sam_alias_is_refused(shop: Shop) -> None:
    worker = function("CodeUri: src/", "AutoPublishAlias: live", "MemorySize: 128", kind="Serverless")
    shop.deploy(worker, head=SAM)
    shop.edit("Worker", {"MemorySize": 256})
    assert "Worker has AutoPublishAlias, so a stack update would move its alias" in shop.refuse()


@pytest.mark.parametrize("name", ["Wait", "AWS::Region"])
def test_parameter_that_a_rule_names_gets_a_note(shop: Shop, name: str) -> None:
    rules = f"Rules:\n  Short:\n    Assertions:\n      - Assert: !Equals [!Ref '{name}', '5']\n"
    shop.deploy(queue("DelaySeconds: !Ref Wait"), head=WAIT + rules)
    shop.edit("Jobs", {"DelaySeconds": 9})
    result = shop.run()
    assert "Wait=9" in result.out + result.err
    assert ("Rules allow the new value" in result.out + result.err) == (name == "Wait")


def test_missing_translator_names_the_extra(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    shop.deploy(queue())
    FILE.write_text(SAM + FILE.read_text())
    monkeypatch.setitem(sys.modules, "samtranslator.parser.parser", None)
    result = shop.run()
    assert result.status == 1
    assert re.search(r"needs the extra `sam`.* install .*sam\]", " ".join(result.err.split()))


def test_disabled_public_access_block_is_declared_and_not_removed(shop: Shop) -> None:
    """A bucket whose template omits the block gets all four settings."""
    flags = ("BlockPublicAcls", "BlockPublicPolicy", "IgnorePublicAcls", "RestrictPublicBuckets")
    block = "PublicAccessBlockConfiguration"
    shop.deploy(declare("Site", "S3::Bucket", f"{block}:", *(f"  {flag}: true" for flag in flags)))
    shop.edit("Site", {block: dict.fromkeys(flags, False)})
    shop.keep("--only", f"Site:{block}")
    properties = yaml.safe_load(FILE.read_text())["Resources"]["Site"]["Properties"]
    assert properties == {block: dict.fromkeys(flags, False)}


@pytest.mark.parametrize(
    ("kind", "name", "declared", "live"),
    [
        ("S3::Bucket", "OwnershipControls", {"Rules": [{"ObjectOwnership": "ObjectWriter"}]}, {"Rules": []}),
        ("EC2::SecurityGroup", "SecurityGroupEgress", [SSH], []),
    ],
)
def test_empty_value_is_refused_if_omitting_it_gives_a_default(
    shop: Shop, kind: str, name: str, declared: Any, live: Any
) -> None:
    shop.deploy(declare("It", kind, f"{name}: {json.dumps(declared)}"))
    shop.edit("It", {name: live})
    assert f"{name} is now empty, but AWS sets a default" in shop.refuse("--only", f"It:{name}")


def test_empty_list_is_declared_if_aws_would_choose_its_elements(shop: Shop) -> None:
    setting = {"Enabled": True, "Event": "CA_CERTIFICATE_EXPIRY", "Threshold": 30}
    name = "NotificationSettings"
    shop.deploy(declare("It", "RolesAnywhere::TrustAnchor", f"{name}: [{json.dumps(setting)}]"))
    shop.edit("It", {name: []})
    shop.keep("--only", f"It:{name}")
    properties = yaml.safe_load(FILE.read_text())["Resources"]["It"]["Properties"]
    assert properties == {name: []}


@pytest.mark.parametrize(
    ("expression", "reason"),
    [
        ("!Rain::Constant Wait", "the function Rain::Constant"),
        ("!Sub ${Rain::Wait}", "the variable Rain::Wait"),
        ("!FindInMap [Sizes, live, Wait]", "an undeployed change"),
    ],
)
def test_expression_of_a_packaging_tool_is_not_replaced(shop: Shop, expression: str, reason: str) -> None:
    shop.deploy(queue("VisibilityTimeout: 45", "DelaySeconds: 1"), head=SIZES)
    text = FILE.read_text().replace("45  # agreed", "!Rain::Constant Wait  # agreed")
    FILE.write_text(text.replace("VisibilityTimeout: 45", f"VisibilityTimeout: {expression}"))
    shop.edit("Jobs", {"VisibilityTimeout": 90})
    assert reason in shop.refuse()

    shop.edit("Jobs", {"VisibilityTimeout": 45, "DelaySeconds": 9})
    assert shop.run("--write").status == 0
    assert "DelaySeconds: 9" in FILE.read_text()


def test_released_version_is_not_written_into_the_file(shop: Shop) -> None:
    version = declare("Current", "Lambda::Version", "FunctionName: worker")
    alias = declare(
        "Live", "Lambda::Alias", "Name: live", "FunctionName: worker", "FunctionVersion: !Ref Current"
    )
    shop.deploy(version, alias)
    shop.edit("Live", {"FunctionVersion": "2"})
    assert "would stop all later releases" in shop.refuse()


@pytest.mark.skipif(not shutil.which("patch"), reason="needs `patch`")
@pytest.mark.parametrize(
    "neighbour",
    [
        "# \u26a0\ufe0f ask \U0001f469\u200d\U0001f4bb",
        "# \U0001f3f4\U000e0067\U000e0062\U000e007f \U0001fae9",
        f"# password: {SECRET}",
    ],
)
def test_diff_applies_with_patch(shop: Shop, neighbour: str) -> None:
    shop.deploy(queue(neighbour, "DelaySeconds: 1  # \u2764\ufe0f", neighbour, "VisibilityTimeout: 45"))
    before = FILE.read_text()
    shop.edit("Jobs", {"DelaySeconds": 9})
    diff = json.loads(shop.run("--json").out)["diff"]
    assert SECRET not in diff
    subprocess.run(["patch", "--fuzz=0", str(FILE)], input=diff.encode(), check=True, capture_output=True)
    assert FILE.read_text() == before.replace("DelaySeconds: 1", "DelaySeconds: 9")


def test_diff_escapes_a_live_values_invisible_characters(shop: Shop) -> None:
    shop.deploy(function("Description: old"))
    shop.edit("Worker", {"Description": "new\u202etext"})
    assert "new\\u202etext" in json.loads(shop.run("--show-values", "--json").out)["diff"]


@pytest.mark.parametrize("options", [(), ("--json",)])
@pytest.mark.parametrize("edit", [{"Description": "Plum new"}, {"Timeout": 9}])
def test_hidden_diff_is_explained_once(shop: Shop, edit: dict[str, Any], options: tuple[str, ...]) -> None:
    shop.deploy(function("Description: Plum old", "Timeout: 5"))
    shop.edit("Worker", edit)
    result = shop.run(*options)
    output = " ".join(result.output.split())
    assert "Plum" not in output
    assert output.count("is hidden because it could be a password") == 1
    assert result.out.count("--show-values") == 1
