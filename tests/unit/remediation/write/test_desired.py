"""Merging drifted baseline values into live properties."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

import pytest

from driftwarden.core.model import ABSENT, NotComparedCause, PropertyPath, ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.write.desired import DesiredProperties, build_desired
from driftwarden.secrets.resolve.baseline import resolve_baseline
from driftwarden.secrets.resolve.fetch import Resolution, ResolvedReference, UnresolvedReference
from driftwarden.secrets.resolve.resolvers import OfflineResolver

REFERENCE = "{{resolve:secretsmanager:db:SecretString:password}}"
RESOLVED = "hunter22"
UNRESOLVABLE = "{{resolve:ssm-secure:/pw}}"


class StubResolver(OfflineResolver):
    """Resolves REFERENCE, and nothing else."""

    def resolve_all(
        self, record: ResourceState, state: StackState, unneeded: object = ()
    ) -> Mapping[str, Resolution]:
        responses = dict(super().resolve_all(record, state))
        for token in responses:
            if token == REFERENCE:
                responses[token] = ResolvedReference(text=RESOLVED)
            else:
                responses[token] = UnresolvedReference(
                    cause=NotComparedCause.UNRESOLVED_TOKEN, reason="unresolvable"
                )
        return responses


def compute_desired(
    resource_type: str,
    *,
    live: Mapping[str, Any],
    observed: Mapping[str, Any] | None = None,
    template: Mapping[str, Any] | None = None,
    siblings: Sequence[ResourceState] = (),
    leaves: tuple[PropertyPath, ...] = (),
    ignored: frozenset[PropertyPath] = frozenset(),
) -> DesiredProperties:
    record = ResourceState(
        logical_id="Subject",
        resource_type=resource_type,
        physical_id="subject",
        properties=template if template is not None else dict(observed or {}),
        cdkd_capture=observed,
        no_echo_leaves=leaves,
    )
    records = {item.logical_id: item for item in (record, *siblings)}
    state = StackState(
        ref=StackRef("Shop", "eu-west-1", SourceKind.CDKD),
        version=8,
        records=records,
        origin=StateOrigin(bucket="b", key="k", etag="e"),
    )
    context = ComparisonContext(region="eu-west-1", account_id="111122223333", stack="Shop", siblings=records)
    bound = resolve_baseline(record, state, StubResolver())
    return build_desired(record, bound, live, context, [(key,) for key in record.baseline], ignored)


def tag(key: str, value: str) -> dict[str, str]:
    return {"Key": key, "Value": value}


def test_only_drifted_values_come_from_the_baseline() -> None:
    desired = compute_desired(
        "AWS::SQS::Queue",
        observed={"VisibilityTimeout": 60, "DelaySeconds": 0},
        live={"VisibilityTimeout": 77, "DelaySeconds": 0, "Other": "live"},
    )
    assert desired.values == {"VisibilityTimeout": 60, "DelaySeconds": 0, "Other": "live"}
    assert desired.drifted == {"VisibilityTimeout"}


def test_property_missing_from_the_baseline_is_kept() -> None:
    desired = compute_desired(
        "AWS::SQS::Queue", observed={"DelaySeconds": 0}, live={"DelaySeconds": 5, "New": 1}
    )
    assert desired.values["New"] == 1


def test_key_added_to_a_captured_map_is_removed() -> None:
    block = {"Enabled": "a"}
    desired = compute_desired(
        "AWS::Glue::Job",
        observed={"DefaultArguments": {"--job-language": "python"}},
        live={"DefaultArguments": {"--job-language": "python", "--extra": "1"}, **block},
    )
    assert desired.values["DefaultArguments"] == {"--job-language": "python"}
    assert desired.possible_defaults == []


@pytest.mark.parametrize(("live", "written"), [({"Days": 9}, {"Days": 1}), ({"Days": 1}, {"Days": 1})])
def test_uncaptured_field_reverts_to_the_template(live: dict[str, int], written: dict[str, int]) -> None:
    def lock(**members: Any) -> dict[str, Any]:
        return {"ObjectLockConfiguration": {"Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", **members}}}}

    desired = compute_desired(
        "AWS::S3::Bucket",
        observed=lock(Days=7),
        template=lock(Days=7, DefaultEventHold={"Days": 1}),
        live=lock(Days=8, DefaultEventHold=live),
    )
    assert desired.values == lock(Days=7, DefaultEventHold=written)


def test_template_baseline_keeps_extra_nested_values() -> None:
    desired = compute_desired(
        "AWS::Glue::Table",
        template={"TableInput": {"Name": "t", "Parameters": {"kind": "a"}}},
        live={"TableInput": {"Name": "t", "Parameters": {"kind": "b", "table_type": "ICEBERG"}}},
    )
    assert desired.values["TableInput"]["Parameters"] == {"kind": "a", "table_type": "ICEBERG"}
    assert desired.possible_defaults == ["TableInput.Parameters.table_type"]


def test_template_baseline_keeps_extra_keyed_entries() -> None:
    key = "deletion_protection.enabled"
    desired = compute_desired(
        "AWS::ElasticLoadBalancingV2::LoadBalancer",
        template={"LoadBalancerAttributes": [tag("idle_timeout.timeout_seconds", "60")]},
        live={"LoadBalancerAttributes": [tag("idle_timeout.timeout_seconds", "90"), tag(key, "true")]},
    )
    assert desired.values["LoadBalancerAttributes"] == [
        tag("idle_timeout.timeout_seconds", "60"),
        tag(key, "true"),
    ]
    assert desired.possible_defaults == [f'LoadBalancerAttributes."{key}"']


def test_template_baseline_replaces_a_positional_list() -> None:
    desired = compute_desired(
        "AWS::ElasticLoadBalancingV2::LoadBalancer",
        template={"SecurityGroups": ["sg-1"]},
        live={"SecurityGroups": ["sg-2", "sg-3"]},
    )
    assert desired.values["SecurityGroups"] == ["sg-1"]
    assert desired.possible_defaults == []


def test_document_is_replaced_without_merging() -> None:
    baseline = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "a", "Resource": "*"}]}
    current = {**baseline, "Id": "theirs", "Statement": [{"Effect": "Allow", "Action": "b", "Resource": "*"}]}
    desired = compute_desired(
        "AWS::SQS::QueuePolicy", template={"PolicyDocument": baseline}, live={"PolicyDocument": current}
    )
    assert desired.values["PolicyDocument"] == baseline


@pytest.mark.parametrize("recorded", [[tag("team", "shop")], []])
def test_service_tags_are_kept_and_user_tags_removed(recorded: list[dict[str, str]]) -> None:
    desired = compute_desired(
        "AWS::AutoScaling::AutoScalingGroup",
        observed={"Tags": recorded},
        live={"Tags": [tag("AmazonECSManaged", ""), tag("console", "1"), tag("team", "other")]},
    )
    assert desired.values["Tags"] == [*recorded, tag("AmazonECSManaged", "")]
    assert desired.service_tags == ["AmazonECSManaged"]
    assert desired.possible_defaults == []


def test_a_service_tag_is_not_listed_as_left_alone_on_a_template_alone() -> None:
    desired = compute_desired(
        "AWS::AutoScaling::AutoScalingGroup",
        template={"Tags": [tag("team", "shop")]},
        live={"Tags": [tag("AmazonECSManaged", ""), tag("team", "other"), tag("console", "1")]},
    )
    assert desired.service_tags == ["AmazonECSManaged"]
    assert desired.possible_defaults == ["Tags.console"]


def test_service_keys_are_preserved_only_in_tag_lists() -> None:
    desired = compute_desired(
        "AWS::ElasticLoadBalancingV2::LoadBalancer",
        observed={"LoadBalancerAttributes": [tag("a", "1")]},
        live={"LoadBalancerAttributes": [tag("a", "2"), tag("AmazonECSManaged", "x")]},
    )
    assert desired.values["LoadBalancerAttributes"] == [tag("a", "1")]


def test_nested_tag_list_is_replaced() -> None:
    baseline = [{"ResourceType": "instance", "Tags": [tag("team", "shop")]}]
    current = [{"ResourceType": "instance", "Tags": [tag("team", "x"), tag("AmazonECSManaged", "")]}]
    desired = compute_desired(
        "AWS::EC2::LaunchTemplate",
        observed={"LaunchTemplateData": {"TagSpecifications": baseline}},
        live={"LaunchTemplateData": {"TagSpecifications": current}},
    )
    assert desired.values["LaunchTemplateData"]["TagSpecifications"] == baseline
    assert desired.service_tags == []


def test_sibling_owned_element_is_kept() -> None:
    document = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "a", "Resource": "*"}]}
    policy = ResourceState(
        logical_id="Policy",
        resource_type="AWS::IAM::Policy",
        physical_id="p",
        properties={"PolicyName": "siblings", "Roles": ["subject"], "PolicyDocument": document},
    )
    siblings = {"PolicyName": "siblings", "PolicyDocument": document}
    unmanaged = {"PolicyName": "strangers", "PolicyDocument": document}
    desired = compute_desired(
        "AWS::IAM::Role",
        observed={"Policies": []},
        live={"Policies": [siblings, unmanaged]},
        siblings=[policy],
    )
    assert desired.values["Policies"] == [siblings]


def test_autoscaled_value_in_a_drifted_block_is_kept() -> None:
    target = ResourceState(
        logical_id="Target",
        resource_type="AWS::ApplicationAutoScaling::ScalableTarget",
        physical_id="t",
        properties={
            "ResourceId": "table/subject",
            "ScalableDimension": "dynamodb:table:ReadCapacityUnits",
            "MinCapacity": 5,
            "MaxCapacity": 100,
        },
    )
    desired = compute_desired(
        "AWS::DynamoDB::Table",
        observed={"ProvisionedThroughput": {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}},
        live={"ProvisionedThroughput": {"ReadCapacityUnits": 40, "WriteCapacityUnits": 9}},
        siblings=[target],
    )
    assert desired.values["ProvisionedThroughput"] == {"ReadCapacityUnits": 40, "WriteCapacityUnits": 5}


def test_secret_is_resolved_but_not_in_repr() -> None:
    desired = compute_desired(
        "AWS::Lambda::Function",
        observed={"Environment": {"Variables": {"PASSWORD": REFERENCE, "MODE": "a"}}},
        live={"Environment": {"Variables": {"PASSWORD": "stale", "MODE": "b"}}},
    )
    assert desired.values["Environment"]["Variables"] == {"PASSWORD": "hunter22", "MODE": "a"}
    assert "hunter22" not in repr(desired)


@pytest.mark.parametrize(
    ("kind", "name", "live", "typed"),
    [
        ("AWS::ElasticLoadBalancingV2::TargetGroup", "Port", 80, 5432),
        ("AWS::RDS::DBInstance", "MultiAZ", True, "5432"),
        ("AWS::RDS::DBInstance", "AllocatedStorage", "20", "5432"),
        ("AWS::Lambda::Function", "MemorySize", 128, 5432),
        ("AWS::SNS::Topic", "DisplayName", "x", "5432"),
    ],
)
def test_secret_is_coerced_to_the_schema_type(
    monkeypatch: pytest.MonkeyPatch, kind: str, name: str, live: Any, typed: Any
) -> None:
    monkeypatch.setattr("tests.unit.remediation.write.test_desired.RESOLVED", "5432")
    assert compute_desired(kind, template={name: REFERENCE}, live={name: live}).values[name] == typed


@pytest.mark.parametrize("response", ["Definition", "DefinitionString"])
def test_document_recorded_as_a_string_stays_a_string(response: str) -> None:
    document = {"StartAt": "A", "Comment": "${P}"}
    template = {"DefinitionString": json.dumps(document), "DefinitionSubstitutions": {"P": REFERENCE}}
    live = {"StartAt": "B", "Comment": "hunter22"}
    live_value = live if response == "Definition" else json.dumps(live)
    desired = compute_desired(
        "AWS::StepFunctions::StateMachine", template=template, live={response: live_value}
    )
    text = desired.values["DefinitionString"]
    assert json.loads("".join(text)) == {"StartAt": "A", "Comment": "hunter22"}
    assert "hunter22" not in f"{text}{desired!r}"


@pytest.mark.parametrize(("text", "expected"), [("true", True), ("False", False)])
def test_secret_is_coerced_to_boolean(monkeypatch: pytest.MonkeyPatch, text: str, expected: bool) -> None:
    monkeypatch.setattr("tests.unit.remediation.write.test_desired.RESOLVED", text)
    desired = compute_desired(
        "AWS::RDS::DBInstance", template={"MultiAZ": REFERENCE}, live={"MultiAZ": not expected}
    )
    assert desired.values["MultiAZ"] is expected


def test_a_whole_unresolved_token_keeps_the_live_value() -> None:
    desired = compute_desired(
        "AWS::Lambda::Function",
        observed={"Environment": {"Variables": {"PASSWORD": UNRESOLVABLE, "MODE": "a"}}},
        live={"Environment": {"Variables": {"PASSWORD": "resolved", "MODE": "b"}}},
    )
    assert desired.values["Environment"]["Variables"] == {"PASSWORD": "resolved", "MODE": "a"}
    assert desired.unknown_paths == [("Environment", "Variables", "PASSWORD")]
    assert desired.refused == {}


@pytest.mark.parametrize("text", [f"jdbc:x?password={UNRESOLVABLE}", f"{REFERENCE} {UNRESOLVABLE}"])
def test_string_with_an_unresolved_token_keeps_the_live_value(text: str) -> None:
    desired = compute_desired(
        "AWS::Lambda::Function",
        observed={"Environment": {"Variables": {"URL": text, "MODE": "a"}}},
        live={"Environment": {"Variables": {"URL": "jdbc:x?password=live", "MODE": "b"}}},
    )
    assert desired.values["Environment"]["Variables"] == {"URL": "jdbc:x?password=live", "MODE": "a"}
    assert desired.unknown_paths == [("Environment", "Variables", "URL")]


@pytest.mark.parametrize("text", [UNRESOLVABLE, f"jdbc:x?password={UNRESOLVABLE}"])
def test_unresolved_token_without_a_live_value_refuses_only_its_property(text: str) -> None:
    live = {"Environment": {"Variables": {"MODE": "b"}}, "MemorySize": 512}
    desired = compute_desired(
        "AWS::Lambda::Function",
        observed={"Environment": {"Variables": {"URL": text, "MODE": "a"}}, "MemorySize": 128},
        live=live,
    )
    assert "Environment.Variables.URL" in desired.refused["Environment"]
    assert desired.values == {**live, "MemorySize": 128}
    assert desired.drifted == {"MemorySize"}


def test_embedded_mask_refuses_only_its_property() -> None:
    live = {"Description": "by hand", "MemorySize": 512}
    desired = compute_desired(
        "AWS::Lambda::Function",
        observed={"Description": "postgres://shop:***@db", "MemorySize": 128},
        live=live,
    )
    assert set(desired.refused) == {"Description"}
    assert desired.values == {**live, "MemorySize": 128}


def test_literal_asterisks_in_a_live_value_are_kept() -> None:
    notes = "*** do not touch ***"
    desired = compute_desired(
        "AWS::Lambda::Function",
        observed={"Environment": {"Variables": {"NOTES": notes, "MODE": "a"}}},
        live={"Environment": {"Variables": {"NOTES": notes, "MODE": "b"}}},
    )
    assert desired.values["Environment"]["Variables"] == {"NOTES": notes, "MODE": "a"}
    assert desired.refused == {}


@pytest.mark.parametrize("leaves", [(), (("Environment", "Variables", "KEY"),)])
def test_a_masked_position_keeps_the_live_value(leaves: tuple[PropertyPath, ...]) -> None:
    desired = compute_desired(
        "AWS::Lambda::Function",
        observed={"Environment": {"Variables": {"KEY": "***", "MODE": "a"}}},
        live={"Environment": {"Variables": {"KEY": "real", "MODE": "b"}}},
        leaves=leaves,
    )
    assert desired.values["Environment"]["Variables"] == {"KEY": "real", "MODE": "a"}
    assert desired.unrecoverable == []


@pytest.mark.parametrize("leaves", [(), (("Environment", "Variables", "KEY"),)])
def test_masked_path_without_a_live_value_is_unrecoverable(leaves: tuple[PropertyPath, ...]) -> None:
    desired = compute_desired(
        "AWS::Lambda::Function",
        observed={"Environment": {"Variables": {"KEY": "***", "MODE": "a"}}},
        live={"Environment": {"Variables": {"MODE": "b"}}},
        leaves=leaves,
    )
    assert desired.unrecoverable == [("Environment", "Variables", "KEY")]
    assert set(desired.refused) == {"Environment"}
    assert desired.drifted == frozenset()


def test_masked_list_element_is_matched_by_name() -> None:
    container = {
        "Name": "app",
        "Environment": [{"Name": "KEY", "Value": "***"}, {"Name": "MODE", "Value": "a"}],
    }
    live = {
        "Name": "app",
        "Environment": [{"Name": "MODE", "Value": "b"}, {"Name": "KEY", "Value": "real"}],
    }
    desired = compute_desired(
        "AWS::ECS::TaskDefinition",
        observed={"ContainerDefinitions": [container]},
        live={"ContainerDefinitions": [live]},
    )
    (merged,) = desired.values["ContainerDefinitions"]
    assert merged["Environment"] == [{"Name": "KEY", "Value": "real"}, {"Name": "MODE", "Value": "a"}]


def test_ignored_path_keeps_the_live_value() -> None:
    desired = compute_desired(
        "AWS::RDS::DBParameterGroup",
        observed={"Parameters": {"a": "1", "b": "1"}},
        live={"Parameters": {"a": "2", "b": "2"}},
        ignored=frozenset({("Parameters", "a")}),
    )
    assert desired.values["Parameters"] == {"a": "2", "b": "1"}


def test_deleted_block_is_restored() -> None:
    desired = compute_desired(
        "AWS::Lambda::Function",
        observed={"Environment": {"Variables": {"MODE": "a"}}},
        live={},
    )
    assert desired.values["Environment"] == {"Variables": {"MODE": "a"}}
    assert desired.drifted == {"Environment"}


def test_equivalent_values_are_not_written() -> None:
    desired = compute_desired(
        "AWS::SQS::Queue", observed={"VisibilityTimeout": "60"}, live={"VisibilityTimeout": 60}
    )
    assert desired.drifted == frozenset()
    assert desired.values.get("Missing", ABSENT) is ABSENT
