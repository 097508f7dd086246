"""Parsing and resolving templates."""

from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from driftwarden.core.errors import ResourceMissing, ValueUnavailable
from driftwarden.core.model import Properties, ResourceState
from driftwarden.core.unknown_values import has_unknown
from driftwarden.secrets.by_path.placeholders import find_request_placeholder
from driftwarden.state.template.inputs import Lookups, StackInputs
from driftwarden.state.template.parser import TemplateError, parse_template
from driftwarden.state.template.resolver import TemplateResolver

PHRASE = "planted-phrase-4711"
TEMPLATE = """
Parameters:
  Phrase: {Type: String, NoEcho: true}
  Inherited: {Type: String}
  Names: {Type: CommaDelimitedList, Default: unused}
  Stored: {Type: 'AWS::SSM::Parameter::Value<List<String>>'}
  Missing: {Type: 'AWS::SSM::Parameter::Value<String>', Default: /a}
Mappings: {Sizes: {1: {true: small}}}
Conditions:
  Always: !Or [!Condition Maybe, !Equals [1, '1']]
  Never: !And [!Condition Maybe, !Not [!Condition Always]]
  Maybe: !Equals [!Ref Phrase, '']
  Loop: !Not [!Condition Loop]
Resources:
  Table: {Type: AWS::DynamoDB::Table}
  Hidden: {Type: AWS::DynamoDB::Table, Properties: {TableName: !Ref Phrase}}
  Lookup: {Type: Custom::Lookup, Properties: {Value: input}}
  Key: {Type: AWS::IAM::AccessKey}
  Launch: {Type: AWS::EC2::LaunchTemplate}
  Child: {Type: AWS::CloudFormation::Stack, Properties: {Parameters: {A: !Sub 'x${Phrase}', B: b}}}
"""
INPUTS = StackInputs(
    stack_id="arn:aws-cn:cloudformation:cn-north-1:123456789012:stack/Shop/1",
    physical_ids={name: name.lower() for name in ("It", "Table", "Lookup", "Key", "Launch", "Child")}
    | {"Hidden": PHRASE},
    parameters={"Phrase": PHRASE, "Inherited": PHRASE, "Names": "a, b", "Stored": "/s", "Missing": "/a"},
    resolved_parameters={"Stored": "c,d"},
    secret_parameters=frozenset({"Inherited"}),
)


@dataclass
class FakeLookups(Lookups):
    event: Properties | None = None
    error: ValueUnavailable | None = None
    calls: list[str] = field(default_factory=list)

    def get_export(self, name: str) -> str:
        if name == "denied":
            raise ValueUnavailable("grant cloudformation:ListExports", fixable=True)
        return f"exported-{name}"

    def get_nested_output(self, record: ResourceState, name: str) -> str:
        return "***" if name == "Private" else f"{record.physical_id}-{name}"

    def read_attribute(self, record: ResourceState, name: str) -> Any:
        self.calls.append(name)
        if self.error:
            raise self.error
        return "live"

    def get_deployed_properties(self, logical_id: str) -> Properties | None:
        self.calls.append("event")
        return self.event


def resolve(properties: str, lookups: Lookups | None = None, kind: str = "SSM::Parameter") -> ResourceState:
    template = parse_template(f"{TEMPLATE}  It: {{Type: AWS::{kind}, Properties: {{{properties} }}}}")
    return TemplateResolver(template, INPUTS, lookups or FakeLookups()).resolve_resource("It")


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        (
            "[2012-10-17, Y, 0x1F, 012, yes, off, 'no', 5]",
            ["2012-10-17", "Y", "0x1F", "012", True, False, "no", 5],
        ),
        ("[&a {k: 1, k: 2}, {<<: *a, j: 3}]", [{"k": 2}, {"k": 2, "j": 3}]),
        ("[!Ref Names, !Ref Stored]", [["a", "b"], ["c", "d"]]),
        ("!Sub '${!A} ${AWS::URLSuffix} ${AWS::StackName}'", "${A} amazonaws.com.cn Shop"),
        ("!GetAtt Table.Arn", "arn:aws-cn:dynamodb:cn-north-1:123456789012:table/table"),
        ("!Sub '${Child.Outputs.Url}'", "child-Url"),
        ("!Select [1, [!Ref AWS::NoValue, !Ref Phrase, b]]", "b"),
        ("!FindInMap [Sizes, 1, true]", "small"),
        ("!FindInMap [Sizes, 2, true, DefaultValue: big]", "big"),
        ("!Cidr [10.7.0.0/16, 2, 8]", ["10.7.0.0/24", "10.7.1.0/24"]),
        ("!Cidr ['2001:db8::/56', 2, 64]", ["2001:db8:0:0:0:0:0:0/64", "2001:db8:0:1:0:0:0:0/64"]),
        ("[!If [Always, a, b], !If [Never, a, b], !If [Maybe, a, a]]", ["a", "b", "a"]),
        ("{Condition: Always}", {"Condition": "Always"}),
        ("[? done, ??, ?, {?: Z?rich}]", ["? done", "??", "?", {"?": "Z?rich"}]),
        ("!ImportValue vpc", "exported-vpc"),
        ("!Sub '{{resolve:ssm:/${Table}}}'", "{{resolve:ssm:/table}}"),
    ],
)
def test_expression_resolves_without_a_read(expression: str, expected: Any) -> None:
    lookups = FakeLookups()
    record = resolve(f"Value: {expression}", lookups)
    assert (record.properties, record.unknown_values, lookups.calls) == ({"Value": expected}, (), [])


@pytest.mark.parametrize(
    ("expression", "reason"),
    [
        ("!Ref Missing", "parameter Missing"),
        ("!Split [',', !GetAtt Lookup.Value]", "Lookup.Value"),
        ("!GetAtt Launch.LatestVersionNumber", "stack event"),
        ("!GetAtt It.Value", "depends on itself"),
        ("!If [Loop, a, b]", "refers to itself"),
        ("[a, !If [Maybe, b, !Ref AWS::NoValue]]", "condition Maybe"),
        ("!Select [0, !GetAZs '']", "GetAZs"),
        ("!Future a", "Future"),
        ("!ImportValue denied", "grant cloudformation:ListExports"),
    ],
)
def test_unknown_value_has_a_reason_and_cannot_be_written(expression: str, reason: str) -> None:
    record = resolve(f"Type: String, Value: {expression}")
    (unknown,) = record.unknown_values
    assert (unknown.path, unknown.fixable, record.no_echo_leaves) == (("Value",), "grant" in reason, ())
    assert reason in unknown.reason
    assert find_request_placeholder(record.properties, [])


@pytest.mark.parametrize(
    "expression",
    [
        "!Sub 'say ${Phrase}'",
        "!Ref Inherited",
        "!Select [1, !Split ['-', !Ref Phrase]]",
        "!If [Maybe, {A: !Ref Phrase}, b]",
        "!Join ['', [!GetAtt Lookup.Value, !Ref Phrase]]",
        "!Future [!Ref Phrase]",
        "!Base64 'a {{resolve:secretsmanager:db}}'",
        "!Sub '{{resolve:secretsmanager:${Lookup.Value}}}'",
        "!GetAtt Hidden.Arn",
        "!GetAtt Key.SecretAccessKey",
        "!GetAtt Child.Outputs.Private",
    ],
)
def test_text_built_from_a_secret_is_masked_and_never_taken_from_an_event(expression: str) -> None:
    record = resolve(f"Value: {expression}", FakeLookups(event={"Value": PHRASE}))
    assert (record.properties, record.no_echo_leaves) == ({"Value": "***"}, (("Value",),))
    assert PHRASE not in repr(record)


def test_secrets_are_followed_into_and_out_of_nested_stacks() -> None:
    template = parse_template(TEMPLATE + "Outputs: {A: {Value: !Ref Inherited}, B: {Value: !Ref Table}}")
    resolver = TemplateResolver(template, INPUTS)
    assert resolver.get_secret_parameters("Child") == {"A"}
    assert [resolver.is_secret_output(name) for name in "AB"] == [True, False]


def test_event_supplies_only_the_missing_paths() -> None:
    event = {"A": ["1", "x"], "B": "other", "C": "****", "E": ["x", "1"]}
    record = resolve(
        "A: &a [1, !Ref Missing], B: b, C: !Ref Missing, D: !If [Maybe, d, !Ref AWS::NoValue], E: *a",
        FakeLookups(event=event),
    )
    assert record.properties == {
        "A": [1, "x"],
        "B": "b",
        "C": "***",
        "E": [1, "{{unknown:parameter Missing}}"],
    }


def test_id_of_a_custom_resource_is_what_its_handler_returned() -> None:
    custom = TEMPLATE.replace("Custom::Lookup", "AWS::CloudFormation::CustomResource")
    template = parse_template(
        f"{custom}  It: {{Type: AWS::SSM::Parameter, Properties: {{Value: !GetAtt Lookup.Id}}}}"
    )
    record = TemplateResolver(template, INPUTS, FakeLookups(event={"Value": "returned"})).resolve_resource(
        "It"
    )
    assert record.properties == {"Value": "returned"}


@pytest.mark.parametrize(
    ("kind", "physical_id", "is_verified"),
    [
        ("CertificateManager::Certificate", "arn:aws:acm:eu-west-1:123456789012:certificate/1", True),
        ("CertificateManager::Certificate", "Shop-It-1A2B3C4D5E6F", False),
        ("CloudFront::CloudFrontOriginAccessIdentity", "E1A2B3C4D5E6F7", True),
        ("DocDB::DBSubnetGroup", "orders", True),
        ("EC2::LaunchTemplate", "lt-0ee512f7b48b406e1", True),
        ("EKS::FargateProfile", "shop|default", True),
        ("S3Vectors::VectorBucket", "arn:aws:s3vectors:eu-west-1:123456789012:bucket/docs", True),
    ],
)
def test_only_a_recorded_form_of_an_id_proves_a_deletion(
    kind: str, physical_id: str, *, is_verified: bool
) -> None:
    template = parse_template({"Resources": {"It": {"Type": f"AWS::{kind}"}}})
    record = TemplateResolver(template, replace(INPUTS, physical_ids={"It": physical_id})).resolve_resource(
        "It"
    )
    assert record.id_verified is is_verified


def test_deployed_stream_is_preferred_to_the_live_one() -> None:
    properties = "Value: !GetAtt Table.StreamArn"
    assert resolve(properties, FakeLookups(event={"Value": "deployed"})).properties == {"Value": "deployed"}
    assert resolve(properties).properties == {"Value": "live"}
    assert has_unknown(resolve(properties, FakeLookups(error=ResourceMissing("deleted"))).properties)


@pytest.mark.parametrize(
    ("kind", "properties"),
    [
        ("ApiGateway::Method", "RestApiId: a, ResourceId: !Ref Missing, HttpMethod: GET"),
        ("ApiGateway::Stage", "RestApiId: !Ref Missing"),
        ("Cognito::UserPoolClient", "UserPoolId: !Ref Missing"),
        ("IAM::Policy", "PolicyName: a, Roles: [a, !Ref Missing]"),
        ("SQS::QueuePolicy", "Queues: [!Ref Phrase]"),
    ],
)
def test_unknown_part_of_an_id_prevents_the_read(kind: str, properties: str) -> None:
    assert resolve(properties, kind=kind).id_error


def test_id_lookup_tells_a_deletion_from_a_failure() -> None:
    assert resolve("", kind="EC2::EIP").physical_id == "it|live"
    assert resolve("", FakeLookups(error=ResourceMissing("deleted")), "EC2::EIP").is_missing
    denied = resolve("", FakeLookups(error=ValueUnavailable("denied", fixable=True)), "EC2::EIP")
    assert denied.id_error and denied.id_error.fixable and not denied.is_missing


def test_vpn_gateway_attachment_is_read_with_cloud_control() -> None:
    assert resolve("VpnGatewayId: g, VpcId: v", kind="EC2::VPCGatewayAttachment").provisioned_by == "cc-api"


HOSTILE = {
    "syntax": f"Value: '{PHRASE}",
    "depth": "Value: " + "[" * 5_000 + "]" * 5_000,
    "recursive alias": "Value: &a [*a]",
    "aliases": f"A0: &a0 {'x' * 999}, " + ", ".join(f"A{n + 1}: &a{n + 1} [*a{n}, *a{n}]" for n in range(40)),
    "complex key": "[a]: b",
}


@pytest.mark.parametrize("name", HOSTILE)
def test_hostile_template_is_rejected_without_quoting_it(name: str) -> None:
    with pytest.raises(TemplateError) as caught:
        resolve(HOSTILE[name])
    assert PHRASE not in str(caught.value)


def nest(prefix: str, suffix: str, depth: int = 25) -> str:
    return f"{prefix * depth}x{suffix * depth}"


OVERSIZED = {
    "Sub": nest("!Sub ['${a}${a}${a}${a}', {a: ", "}]"),
    "Join": nest("!Join [", ", [a, a, a, a, a]]"),
    "Split": f"!Split [x, {nest('!Join [', ', [x, x, x, x, x]]', 8)}]",
    "Base64": nest("{Fn::Base64: ", "}", 60),
    "ToJsonString": nest("{Fn::ToJsonString: [", "]}"),
    "Cidr": f"[&c !Cidr ['10.0.0.0/8', 256, 8]{', *c' * 200}]",
    "aliases": f"[&a0 {'x' * 999}, " + ", ".join(f"&a{n + 1} [*a{n}, *a{n}]" for n in range(10)) + "]",
    "small values": "[&a0 !Ref AWS::StackId, "
    + ", ".join(f"&a{n + 1} [*a{n}, *a{n}]" for n in range(13))
    + "]",
}


def resolve_queues(*values: str, conditions: str = "{}") -> list[ResourceState]:
    """Resolve a template with a queue for each value."""
    names = [f"Q{number}" for number in range(len(values))]
    queues = (
        f"  {name}: {{Type: AWS::SQS::Queue, Properties: {{Value: {value}}}}}\n"
        for name, value in zip(names, values, strict=True)
    )
    template = parse_template(f"Conditions: {conditions}\nResources:\n{''.join(queues)}")
    return list(map(TemplateResolver(template, INPUTS).resolve_resource, names))


@pytest.mark.parametrize("name", OVERSIZED)
def test_oversized_value_is_unknown_and_leaves_the_others_known(name: str) -> None:
    large, small = resolve_queues(OVERSIZED[name], "!Sub '${AWS::Region}'")
    assert [(value.path, "size limit" in value.reason) for value in large.unknown_values] == [
        (("Value",), True)
    ]
    assert small.properties == {"Value": "cn-north-1"}


def test_oversized_condition_is_unknown() -> None:
    (queue,) = resolve_queues("!If [Big, a, b]", conditions=f"{{Big: !Equals [a, {OVERSIZED['Sub']}]}}")
    assert "size limit" in queue.unknown_values[0].reason


def test_values_of_all_resources_share_one_budget() -> None:
    queues = resolve_queues(f"&v {nest('!Join [', ', [a, a, a, a, a]]', 7)}", *["*v"] * 100)
    assert not queues[0].unknown_values and queues[-1].unknown_values
    assert sum(len(queue.properties["Value"]) for queue in queues) < 600_000


def test_value_that_grows_along_a_chain_of_resources_is_unknown() -> None:
    resources: dict[str, Any] = {}
    for number in range(20):
        name = {"Fn::Sub": f"${{R{number - 1}.Name}}" * 8} if number else "x"
        resources[f"R{number}"] = {
            "Type": "AWS::CodeCommit::Repository",
            "Properties": {"RepositoryName": name},
        }
    inputs = replace(INPUTS, physical_ids=dict.fromkeys(resources, "id"))
    resolver = TemplateResolver(parse_template({"Resources": resources}), inputs)
    assert "size limit" in resolver.resolve_resource("R19").unknown_values[0].reason


def test_overlong_chain_of_references_leaves_the_other_values_known() -> None:
    resources: dict[str, Any] = {
        f"R{number}": {
            "Type": "AWS::CodeCommit::Repository",
            "Properties": {
                "RepositoryName": {"Fn::GetAtt": f"R{number - 1}.Name"} if number else "x",
                "RepositoryDescription": "known",
            },
        }
        for number in range(500)
    }
    conditions = {f"C{number}": {"Condition": f"C{number + 1}"} for number in range(2_000)}
    inputs = replace(INPUTS, physical_ids=dict.fromkeys(resources, "id"))
    resolver = TemplateResolver(parse_template({"Resources": resources, "Conditions": conditions}), inputs)
    record = resolver.resolve_resource("R499")
    assert [value.path for value in record.unknown_values] == [("RepositoryName",)]
    assert record.properties["RepositoryDescription"] == "known"
    assert isinstance(resolver.evaluator.conditions.evaluate("C0"), str)


def test_oversized_value_that_may_contain_a_secret_is_masked() -> None:
    assert resolve(f"Value: {OVERSIZED['Sub']}").properties == {"Value": "***"}


FUNCTIONS = (
    "And Base64 Cidr Equals FindInMap GetAtt If ImportValue Join Length Not Select Split Sub Transform"
)
EXPRESSIONS = st.recursive(
    st.sampled_from([None, True, 0, "", "C", "It", "It.Arn", "${It}", "AWS::NoValue"]),
    lambda inner: (
        st.lists(inner, max_size=4)
        | st.dictionaries(
            st.sampled_from(["Ref", "Condition", *(f"Fn::{name}" for name in FUNCTIONS.split())]),
            inner,
            max_size=1,
        )
    ),
    max_leaves=8,
)


@given(EXPRESSIONS, EXPRESSIONS)
def test_invalid_arguments_cause_no_internal_error(value: Any, condition: Any) -> None:
    properties = {"EventBusName": value, "Name": {"Fn::If": ["C", 1, value]}}
    for declared in (properties, value):
        body = {
            "Conditions": {"C": condition},
            "Resources": {"It": {"Type": "AWS::Events::Rule", "Properties": declared}},
        }
        with suppress(TemplateError):
            TemplateResolver(parse_template(body), INPUTS).resolve_resource("It")


@pytest.mark.parametrize(
    "body", ["Resources:\n  ? It\n  : {Type: A}", '?{\t"Resources": {"It": {"Type": "A"}}}']
)
def test_explicit_key_and_damaged_byte_order_mark_are_parsed(body: str) -> None:
    assert parse_template(body).resources == {"It": {"Type": "A"}}


def test_invalid_merge_is_reported_at_its_own_line() -> None:
    with pytest.raises(TemplateError, match="not a map at line 2"):
        parse_template("Resources:\n  <<: text\n  Queue: {Type: AWS::SQS::Queue}\n")
