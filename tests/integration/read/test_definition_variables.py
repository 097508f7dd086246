"""State machines whose definition has a variable without quotes, in place of a number or a boolean."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import pytest

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.property_paths import replace_value
from driftwarden.properties.canonical.document import parse_with_placeholders
from tests.support.cloudformation.account import CUSTOM, UNKNOWN_VALUE, Account, get_states
from tests.support.compare.deployed import Deployed

DELAY = 86413579
NOTE = "planted-Zq8vK2mX7rT4wB9n"
DEPLOYED = {
    "StartAt": "Pause",
    "States": {"Pause": {"Type": "Wait", "Comment": NOTE, "Seconds": DELAY, "End": True}},
}
JSON = """{"StartAt": "Pause", "States":
\t{"Pause": {"Type": "Wait", "Comment": "${Note}", "Seconds": ${Delay}, "End": ${IsLast}}}}"""
FILES = {
    "json": JSON,
    "yaml": "StartAt: Pause\nStates:\n  Pause:\n    Type: Wait\n    Comment: ${Note}\n    Seconds: ${Delay}\n"
    "    End: ${IsLast}\n",
    "flow": "StartAt: Pause\nStates: {Pause: {Type: Wait, Comment: '${Note}', Seconds: ${Delay}, "
    "End: ${IsLast}}}",
}
FORMS = (*FILES, "string")
SECRET_NOTE = "{{resolve:secretsmanager:note}}"
SECRET_DELAY = "{{resolve:secretsmanager:delay}}"
HIDDEN = {"unknown": UNKNOWN_VALUE, "no-echo": {"Ref": "Hidden"}, "secret": SECRET_DELAY}


@dataclass
class Machine:
    account: Account
    arn: str
    role: str

    def deploy(self, form: str, **substitutions: Any) -> None:
        properties = {
            "DefinitionSubstitutions": {"Delay": DELAY, "IsLast": True, "Note": NOTE} | substitutions
        }
        if form == "string":
            self.deploy_properties(DefinitionString=JSON, **properties)
        else:
            self.account.client("s3").put_object(Bucket="assets", Key=form, Body=FILES[form])
            self.deploy_properties(DefinitionS3Location={"Bucket": "assets", "Key": form}, **properties)

    def deploy_properties(self, **properties: Any) -> None:
        machine = ("AWS::StepFunctions::StateMachine", self.arn, {"RoleArn": self.role, **properties})
        self.account.cfn.deploy("Shop", {"Flow": machine, "Lookup": CUSTOM}, parameters={"Hidden": "****"})

    def edit(self, field: str, value: Any) -> None:
        edited = json.dumps(replace_value(DEPLOYED, ("States", "Pause", field), value))
        self.account.client("stepfunctions").update_state_machine(stateMachineArn=self.arn, definition=edited)

    def read(self) -> Any:
        response = self.account.client("stepfunctions").describe_state_machine(stateMachineArn=self.arn)
        return json.loads(response["definition"])

    def list_gaps(self) -> list[str]:
        (flow,) = (item for item in self.account.scan().resources if item.logical_id == "Flow")
        return [format_path(gap.path) for gap in flow.gaps]


@pytest.fixture
def machine(account: Account) -> Machine:
    account.client("s3").create_bucket(Bucket="assets")
    account.client("ssm").put_parameter(Name="delay", Value=str(DELAY), Type="String")
    account.client("secretsmanager").create_secret(Name="delay", SecretString=str(DELAY))
    account.client("secretsmanager").create_secret(Name="note", SecretString=NOTE)
    role = account.create_role()
    created = account.client("stepfunctions").create_state_machine(
        name="flow", definition=json.dumps(DEPLOYED), roleArn=role
    )
    return Machine(account, created["stateMachineArn"], role)


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize(
    "values",
    [{}, {"Delay": str(DELAY), "IsLast": "true"}, {"Delay": "{{resolve:ssm:delay}}"}, {"Note": SECRET_NOTE}],
    ids=["typed", "texts", "parameter", "secret-text"],
)
def test_edit_is_found_and_reverted(account: Account, machine: Machine, form: str, values: Any) -> None:
    machine.deploy(form, **values)
    assert (account.find_drift(), machine.list_gaps()) == ([], [])
    machine.edit("Seconds", 5)
    (found,) = account.find_drift()
    assert found.startswith("Flow:Definition")
    result = account.run("drift", "Shop", "--revert", "--yes")
    assert (result.status, machine.read()) == (0, DEPLOYED)
    assert "Note" not in values or NOTE not in result.output


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("kind", HIDDEN)
def test_rest_is_compared_beside_a_hidden_number(
    account: Account, machine: Machine, form: str, kind: str
) -> None:
    machine.deploy(form, Delay=HIDDEN[kind])
    assert account.find_drift() == []
    machine.edit("Comment", "edited")
    assert len(account.find_drift()) == 1
    result = account.run("drift", "Shop", "--revert", "--yes", "--verbose")
    assert machine.read()["States"]["Pause"]["Seconds"] == DELAY
    assert (result.status == 0) == (machine.read() == DEPLOYED)
    assert kind == "unknown" or str(DELAY) not in result.output


@pytest.mark.parametrize("form", ["json", "string"])
@pytest.mark.parametrize("kind", HIDDEN)
def test_revert_is_offered_only_if_the_definition_can_be_written(
    account: Account, machine: Machine, form: str, kind: str
) -> None:
    machine.deploy(form, Delay=HIDDEN[kind])
    machine.edit("Comment", "edited")
    (finding,) = account.scan().findings
    account.run("drift", "Shop", "--revert", "--yes", "--only", finding.id)
    assert finding.revertible == (machine.read() == DEPLOYED)


@pytest.mark.parametrize("form", ["json", "string"])
@pytest.mark.parametrize("kind", HIDDEN)
def test_snapshot_finds_an_edit_of_a_hidden_number(
    account: Account, machine: Machine, form: str, kind: str
) -> None:
    account.install_driftwarden()
    machine.deploy(form, Delay=HIDDEN[kind])
    assert account.find_drift() == []
    machine.edit("Seconds", 5)
    assert account.find_drift()
    machine.edit("Seconds", DELAY)
    assert account.find_drift() == []
    assert kind == "unknown" or str(DELAY) not in account.read_bucket("reports")


@pytest.mark.parametrize("kind", ["unknown", "no-echo"])
def test_hidden_number_in_a_string_alerts_until_its_edit_is_undone(
    account: Account,
    machine: Machine,
    run_scanner: Callable[..., list[Any]],
    monkeypatch: pytest.MonkeyPatch,
    kind: str,
) -> None:
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", account.client("kms").create_key()["KeyMetadata"]["Arn"])
    machine.deploy("string", Delay=HIDDEN[kind])
    run_scanner()
    machine.edit("Seconds", DELAY + 1)
    alerts = json.dumps(run_scanner())
    assert get_states(account) == ["new"]
    assert kind == "unknown" or str(DELAY + 1) not in alerts + account.read_bucket("reports")
    machine.edit("Seconds", DELAY)
    run_scanner()
    assert get_states(account) == ["resolved"]


@pytest.mark.parametrize("form", ["json", "string"])
def test_variable_is_not_written_in_place_of_an_edit_that_cdkd_captured(form: str) -> None:
    edited = json.loads(json.dumps(DEPLOYED).replace("Pause", "Sleep"))
    definition = {"json": {"Definition": parse_with_placeholders(JSON, json.loads)}}
    template = definition.get(form, {"DefinitionString": JSON})
    template["DefinitionSubstitutions"] = {"Delay": "***", "IsLast": True, "Note": NOTE}
    live = {"Definition": edited}
    changed, reverted = Deployed("StepFunctions::StateMachine", template).scan(live, live)
    assert changed == {"Definition"}
    assert "${" not in json.dumps(reverted["Definition"])


@pytest.mark.parametrize("form", ["json", "string"])
@pytest.mark.parametrize("kind", ["no-echo", "secret"])
def test_secret_number_is_masked_if_its_state_is_renamed(
    account: Account, machine: Machine, form: str, kind: str
) -> None:
    machine.deploy(form, Delay=HIDDEN[kind])
    renamed = json.dumps(DEPLOYED).replace("Pause", "Sleep")
    account.client("stepfunctions").update_state_machine(stateMachineArn=machine.arn, definition=renamed)
    result = account.run("drift", "Shop", "--json")
    assert (result.status, str(DELAY) in result.output) == (1, False)


@pytest.mark.parametrize("kind", ["unknown", "no-echo"])
def test_hidden_number_of_fn_sub_hides_no_other_edit(account: Account, machine: Machine, kind: str) -> None:
    if kind == "no-echo":  # The whole text is masked, so only its hash can be compared.
        account.install_driftwarden()
    values = {"Delay": HIDDEN[kind], "IsLast": "true", "Note": NOTE}
    machine.deploy_properties(DefinitionString={"Fn::Sub": [JSON, values]})
    assert account.find_drift() == []
    machine.edit("Comment", "edited")
    assert len(account.find_drift()) == 1
    account.run("drift", "Shop", "--revert", "--yes")
    assert machine.read()["States"]["Pause"]["Seconds"] == DELAY


@pytest.mark.sampled(2)
@pytest.mark.parametrize("form", ["json", "string"])
@pytest.mark.parametrize("delay", [DELAY, *HIDDEN.values()], ids=["known", *HIDDEN])
def test_definition_that_becomes_comparable_has_no_drift(
    account: Account, machine: Machine, monkeypatch: pytest.MonkeyPatch, form: str, delay: Any
) -> None:
    account.install_driftwarden()
    machine.deploy(form, Delay=delay)
    assert_quiet_upgrade(account, monkeypatch)


def test_file_that_was_comparable_before_has_no_drift(
    account: Account, machine: Machine, monkeypatch: pytest.MonkeyPatch
) -> None:
    account.install_driftwarden()
    state = {"Type": "Task", "Resource": "${Arn}", "Retry": [{"ErrorEquals": ["${Error}"]}], "End": True}
    text = json.dumps({"StartAt": "${Name}", "States": {"${Name}": state, "Other": state}})
    live = text.replace("${Arn}", "arn").replace("${Error}", "Busy").replace("${Name}", "Run")
    account.client("stepfunctions").update_state_machine(stateMachineArn=machine.arn, definition=live)
    account.client("s3").put_object(Bucket="assets", Key="quoted", Body=text)
    machine.deploy_properties(
        DefinitionS3Location={"Bucket": "assets", "Key": "quoted"},
        DefinitionSubstitutions={"Arn": UNKNOWN_VALUE, "Error": "Busy", "Name": "Run"},
    )
    assert_quiet_upgrade(account, monkeypatch)


def assert_quiet_upgrade(account: Account, monkeypatch: pytest.MonkeyPatch) -> None:
    """Store a snapshot as 0.13.0 did, which parsed a definition with its variables, and then scan twice."""
    with monkeypatch.context() as earlier_release:
        earlier_release.setattr(
            "driftwarden.scan.resource.expansion.substitute_and_parse", lambda *given: given[3](given[2])
        )
        earlier_release.setattr(
            "driftwarden.secrets.resolve.property_resolver.parse_with_placeholders", lambda *_: None
        )
        assert account.find_drift() == []
    assert account.find_drift() == account.find_drift() == []


def test_escaped_reference_in_a_file_with_variables_is_not_resolved(
    account: Account, machine: Machine
) -> None:
    text = JSON.replace("${Note}", "\\u007b{resolve:secretsmanager:note}}")
    account.client("s3").put_object(Bucket="assets", Key="forged", Body=text)
    machine.deploy_properties(
        DefinitionS3Location={"Bucket": "assets", "Key": "forged"},
        DefinitionSubstitutions={"Delay": DELAY, "IsLast": True},
    )
    assert "DefinitionS3Location" in machine.list_gaps()
