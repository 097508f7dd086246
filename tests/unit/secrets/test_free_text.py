"""Which texts the outputs hide, by position and by shape, and what a `[[show]]` entry publishes."""

import json
from typing import Any

import pytest

from driftwarden.core.findings import Finding
from driftwarden.core.showing import showing_values
from driftwarden.core.stored_dataclasses import dump_dataclass
from driftwarden.core.value_key import ValueKey
from driftwarden.secrets.by_form.free_text import FreeTextHider
from driftwarden.secrets.output.shown import has_hidden_credential, hide, present
from driftwarden.wording.description import FindingView
from tests.support.scanners import make_record, scan_offline

OLD, NEW = "Plum old", "Plum new"


def function(**variables: str) -> dict[str, Any]:
    return {"Environment": {"Variables": variables}}


def container(**fields: Any) -> dict[str, Any]:
    return {"ContainerDefinitions": [{"Name": "app", "Image": "shop:1", **fields}]}


def scan(resource_type: str, declared: Any, live: Any, rules: str = "") -> tuple[Finding, ...]:
    (report,) = scan_offline((make_record(resource_type, declared), live), rules=rules)
    assert report.findings
    return report.findings


def publish(findings: tuple[Finding, ...]) -> str:
    return str([(dump_dataclass(hide(item)), FindingView.from_finding(item)) for item in findings])


def definition(**fields: Any) -> dict[str, Any]:
    """The state is named like a payload, and still is none."""
    return {"StartAt": "Result", "States": {"Result": {"Type": "Task", **fields}}}


MACHINE = "StepFunctions::StateMachine"
POSITIONS = {
    "variable": ("Lambda::Function", lambda text: function(NOTE=text)),
    "parameter": ("SSM::Parameter", lambda text: {"Type": "String", "Value": text}),
    "JSON parameter": ("SSM::Parameter", lambda text: {"Type": "String", "Value": json.dumps({"a": [text]})}),
    "container": ("ECS::TaskDefinition", lambda text: container(Environment=[{"Name": "A", "Value": text}])),
    "command": ("ECS::TaskDefinition", lambda text: container(Command=["run", "-x", text])),
    "option": ("ECS::TaskDefinition", lambda text: container(EntryPoint=[f"--greeting={text}"])),
    "buildspec": ("CodeBuild::Project", lambda text: {"Source": {"BuildSpec": f"phases:\n  - run {text}\n"}}),
    "job argument": ("Glue::Job", lambda text: {"DefaultArguments": {"--target": text}}),
    "stage variable": ("ApiGateway::Stage", lambda text: {"Variables": {"target": text}}),
    "input": ("Events::Rule", lambda text: {"Targets": [{"Id": "a", "Input": json.dumps({"who": text})}]}),
    "script": ("CloudFront::Function", lambda text: {"FunctionCode": f"var word = '{text}';"}),
    "stack set": (
        "CloudFormation::StackSet",
        lambda text: {"Parameters": [{"ParameterKey": "Word", "ParameterValue": text}]},
    ),
    "product": (
        "ServiceCatalog::CloudFormationProvisionedProduct",
        lambda text: {"ProvisioningParameters": [{"Key": "Word", "Value": text}]},
    ),
    "botocore": ("MWAA::Environment", lambda text: {"AirflowConfigurationOptions": {"smtp.word": text}}),
    "query": ("SQS::Queue", lambda text: {"Tags": [{"Key": "a", "Value": f"https://a.io/?c={text[:6]}"}]}),
    "login": ("EC2::SecurityGroup", lambda text: {"GroupDescription": f"See ftp://{text}@a.io/x"}),
    "pager": ("EC2::SecurityGroup", lambda text: {"GroupDescription": f"{text}@a.pagerduty.com"}),
    "description": ("Lambda::Function", lambda text: {"Description": f"Sign in with {text}"}),
    "named description": ("CloudWatch::Alarm", lambda text: {"AlarmDescription": text}),
    "comment": ("CloudFront::Distribution", lambda text: {"DistributionConfig": {"Comment": text}}),
    "payload": (MACHINE, lambda text: {"Definition": definition(Parameters={"word": [text]})}),
    "payload in a text": (MACHINE, lambda text: {"DefinitionString": json.dumps(definition(Result=text))}),
    "intrinsic function": (
        MACHINE,
        lambda text: {"Definition": definition(Parameters={"word.$": f"States.Format('{text}')"})},
    ),
    "JSONata": (MACHINE, lambda text: {"Definition": definition(Arguments=f"{{% '{text}' %}}")}),
    "branch": (MACHINE, lambda text: {"Definition": definition(Branches=[definition(Assign={"a": text})])}),
    "invalid definition": (MACHINE, lambda text: {"DefinitionString": f'{{"Result": {text}'}),
    "query in a key": (
        "Cognito::UserPoolClient",
        lambda text: {"CallbackURLs": ["https://a.io/", f"https://a.io/in?c={text.replace(' ', '')}"]},
    ),
}


@pytest.mark.parametrize("name", POSITIONS)
def test_both_sides_are_hidden_until_someone_asks(name: str) -> None:
    resource_type, build = POSITIONS[name]
    findings = scan(resource_type, build("Plum-old"), build("Plum-new"))
    assert "Plum" not in publish(findings)
    with showing_values():
        assert "Plum-n" in str([present(item).live for item in findings])
        assert "Plum" not in str(list(map(hide, findings)))


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        *((text, text) for text in ("30", "true", "v1.2.3", "sg-0123456789abcdef0", "db.shop.internal", "")),
        ("arn:aws:sqs:eu-west-1:111122223333:orders", "arn:aws:sqs:eu-west-1:111122223333:orders"),
        ("48151623", "(hidden 1)"),
        ("correct.horse.battery", "(hidden 1)"),
        ("https://api.acme.com/in/plum", "https://api.acme.com/(hidden 1)"),
        ("redis://app:12/34@cache", "(hidden 1)"),
        ("x={{resolve:ssm-secure:/a}};plum", "(hidden 1){{resolve:ssm-secure:/a}}(hidden 2)"),
        ('{"rps": 5, "word": "plum"}', '{"rps":5,"word":"(hidden 1)"}'),
        ('{"plum tree": 1}', "(hidden 1)"),
        ("[" * 50 + "]" * 50, "[" * 20 + '"(hidden 1)"' + "]" * 20),
    ],
)
def test_only_a_harmless_shape_is_shown(text: str, shown: str) -> None:
    assert FreeTextHider("AWS::SSM::Parameter").hide(text, ("Value",)) == shown


SHOWN = {
    "tag": ("Lambda::Function", lambda text: {"Tags": [{"Key": "Environment", "Value": text}]}),
    "tag in a map": ("SSM::Parameter", lambda text: {"Tags": {"Description": text}}),
    "group": ("EC2::SecurityGroup", lambda text: {"GroupDescription": f"{text}, https://a.io/?v=2"}),
    "rule": ("EC2::SecurityGroupIngress", lambda text: {"Description": text}),
    "next": (MACHINE, lambda text: {"Definition": definition(Next=text)}),
    "resource": (MACHINE, lambda text: {"DefinitionString": json.dumps(definition(Resource=text))}),
    "path": (MACHINE, lambda text: {"Definition": definition(Parameters={"a.$": f"$.{text}[0]"})}),
    "variable": (MACHINE, lambda text: {"Definition": definition(Output=f"{{% $states.input.{text} %}}")}),
}


@pytest.mark.parametrize("name", SHOWN)
def test_what_on_call_decides_by_is_shown(name: str) -> None:
    resource_type, build = SHOWN[name]
    findings = scan(resource_type, build("Plum-old"), build("Plum-new"))
    assert not any(hide(item).is_hidden for item in findings)


def test_flow_is_shown_beside_a_hidden_payload() -> None:
    old = json.dumps(definition(Next="Ship", Parameters={"word": OLD}))
    new = json.dumps(definition(Next="Refund", Parameters={"word": NEW}))
    text = publish(scan(MACHINE, {"DefinitionString": old}, {"DefinitionString": new}))
    assert ("Refund" in text, "Plum" in text) == (True, False)


@pytest.mark.parametrize(
    ("name", "expected"),
    [("DB_PASS_PROD", True), ("TABLE", False), ("BYPASS_MODE", False), ("LOGIN_URL", False)],
)
def test_a_name_can_suggest_a_credential(name: str, *, expected: bool) -> None:
    (finding,) = scan("Lambda::Function", function(**{name: OLD}), function(**{name: NEW}))
    assert has_hidden_credential(finding, "worker") is expected


def show(path: str, more: str = "") -> str:
    return f"[[show]]\npath = '{path}'\nreason = 'harmless'\n{more}"


class TestShowEntry:
    def test_shows_only_its_path(self) -> None:
        declared, live = function(TABLE=OLD, NOTE="Pear"), function(TABLE=NEW, NOTE="Pear too")
        text = publish(scan("Lambda::Function", declared, live, show("Environment.Variables.TABLE")))
        assert (OLD in text, NEW in text, "Pear" in text) == (True, True, False)

    def test_reaches_into_an_element(self) -> None:
        def build(text: str) -> Any:
            return container(
                Environment=[{"Name": "A", "Value": text}, {"Name": "B", "Value": f"Pear{text[4:]}"}]
            )

        rule = show("ContainerDefinitions.*.Environment.A")
        text = publish(scan("ECS::TaskDefinition", build(OLD), build(NEW), rule))
        assert (NEW in text, "Pear" in text) == (True, False)

    @pytest.mark.parametrize("more", ["stack = 'Other'", "expires = 2020-01-01", "type = 'AWS::SQS::*'"])
    def test_needs_to_apply(self, more: str) -> None:
        assert "Plum" not in publish(
            scan("Lambda::Function", function(A=OLD), function(A=NEW), show("*", more))
        )

    @pytest.mark.parametrize(
        ("name", "value"),
        [
            ("DB_PASSWORD", "Plum-new"),
            ("DB_PASS_PROD", "Plum-new"),
            ("SALT", "Plum7Qx9Zr2Kv8Tn4Wb6Hs3Jd5"),
            ("CONFIG", '{"db_pass_prod": "Plum-new"}'),
            ("FLAGS", "--db-pass-prod=Plum-new"),
            ("SERVER", "ftp://Plum-new@a.io/x"),
        ],
    )
    def test_never_shows_a_known_or_suspected_secret(self, name: str, value: str) -> None:
        findings = scan("Lambda::Function", function(**{name: "1"}), function(**{name: value}), show("*"))
        assert "Plum" not in publish(findings)


def test_only_the_same_key_unseals() -> None:
    sealed = ValueKey(b"one").seal(b"Plum")
    assert b"Plum" not in sealed
    assert (ValueKey(b"one").unseal(sealed), ValueKey(b"two").unseal(sealed)) == (b"Plum", None)
    assert ValueKey(b"one").unseal(sealed[:-1] + bytes([sealed[-1] ^ 1])) is None
