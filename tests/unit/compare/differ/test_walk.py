"""General comparison behaviour that applies to all resource types."""

from collections.abc import Callable

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT
from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]


QUEUE = "AWS::SQS::Queue"


def test_change_contains_both_original_values(diff: Diff) -> None:
    result = diff(QUEUE, {"VisibilityTimeout": 30}, {"VisibilityTimeout": 77})
    assert result.changes == (Difference(path=("VisibilityTimeout",), expected=30, live=77),)


def test_nested_maps_are_walked_key_by_key(diff: Diff) -> None:
    result = diff(
        "AWS::S3::Bucket",
        {"VersioningConfiguration": {"Status": "Enabled"}},
        {"VersioningConfiguration": {"Status": "Suspended"}},
    )
    assert [change.path for change in result.changes] == [("VersioningConfiguration", "Status")]


def test_lists_are_reported_whole_at_their_own_path(diff: Diff) -> None:
    result = diff("AWS::Lambda::Function", {"Layers": ["a:1", "b:2"]}, {"Layers": ["a:1", "b:3"]})
    assert result.changes == (Difference(path=("Layers",), expected=["a:1", "b:2"], live=["a:1", "b:3"]),)


def test_top_level_properties_that_only_aws_has_are_not_drift(diff: Diff) -> None:
    live = {"VisibilityTimeout": 30, "MaximumMessageSize": 1024}
    assert diff(QUEUE, {"VisibilityTimeout": 30}, live).changes == ()
    assert diff(QUEUE, {}, live, observed={"VisibilityTimeout": 30}).changes == ()


def test_a_nested_key_that_only_aws_has_is_drift_on_a_capture_only(diff: Diff) -> None:
    before = {"Environment": {"Variables": {"MODE": "live"}}}
    after = {"Environment": {"Variables": {"MODE": "live", "EXTRA": "1"}}}
    assert diff("AWS::Lambda::Function", before, after).changes == ()
    result = diff("AWS::Lambda::Function", before, after, observed=before)
    assert result.changes == (
        Difference(path=("Environment", "Variables", "EXTRA"), expected=ABSENT, live="1"),
    )


def test_removed_property_has_absent_live_value(diff: Diff) -> None:
    block = {"Environment": {"Variables": {"MODE": "live"}}}
    assert diff("AWS::Lambda::Function", block, {}).changes[0].live is ABSENT


def test_absent_null_and_empty_containers_are_the_same(diff: Diff) -> None:
    assert diff("AWS::SNS::Topic", {"Subscription": [], "Tags": [], "DisplayName": None}, {}).changes == ()
    assert diff("AWS::S3::Bucket", {}, {}, observed={"CorsConfiguration": {"CorsRules": []}}).changes == ()


def test_an_object_of_false_flags_is_not_empty(diff: Diff) -> None:
    before = {"PublicAccessBlockConfiguration": {"BlockPublicAcls": True, "IgnorePublicAcls": True}}
    after = {"PublicAccessBlockConfiguration": {"BlockPublicAcls": False, "IgnorePublicAcls": False}}
    assert len(diff("AWS::S3::Bucket", {}, after, observed=before).changes) == 2


def test_an_empty_environment_variable_is_not_the_same_as_none(diff: Diff) -> None:
    before = {"Environment": {"Variables": {"FLAG": "", "MODE": "live"}}}
    after = {"Environment": {"Variables": {"MODE": "live"}}}
    assert diff("AWS::Lambda::Function", before, after, observed=before).changes


def test_missing_write_only_property_is_not_drift(diff: Diff) -> None:
    template = {"Code": {"ZipFile": "x = 1"}, "MemorySize": 128}
    assert diff("AWS::Lambda::Function", template, {"MemorySize": 128}).changes == ()
    assert diff("AWS::RDS::DBInstance", {"MasterUserPassword": "p"}, {}).changes == ()


def test_password_flag_is_not_treated_as_a_credential(diff: Diff) -> None:
    template = {"ManageMasterUserPassword": True}
    assert diff("AWS::RDS::DBInstance", template, {}).changes
    assert diff("AWS::RDS::DBInstance", template, template).changes == ()


def test_returned_write_only_property_is_compared(diff: Diff) -> None:
    template = {"SnapStart": {"ApplyOn": "PublishedVersions"}}
    assert diff("AWS::Lambda::Function", template, {}).changes == ()
    assert diff("AWS::Lambda::Function", template, {"SnapStart": {"ApplyOn": "None"}}).changes


def test_read_only_properties_are_ignored(diff: Diff) -> None:
    before = {"Name": "api", "RootResourceId": "a"}
    assert (
        diff("AWS::ApiGateway::RestApi", {}, {"Name": "api", "RootResourceId": "b"}, observed=before).changes
        == ()
    )


def test_cloud_control_may_omit_a_create_only_property(diff: Diff) -> None:
    assert diff("AWS::DAX::Cluster", {"SubnetGroupName": "g"}, {}).changes == ()
    assert diff("AWS::DAX::Cluster", {"SubnetGroupName": "g"}, {"SubnetGroupName": "h"}).changes


def test_defaults_added_to_list_elements_are_ignored(
    diff: Diff,
) -> None:
    template = {"PortMappings": [{"ContainerPort": 80}], "Name": "web", "Image": "i:1"}
    filled = {**template, "PortMappings": [{"ContainerPort": 80, "HostPort": 80}], "Cpu": 0, "Links": []}
    kind = "AWS::ECS::TaskDefinition"
    assert diff(kind, {"ContainerDefinitions": [template]}, {"ContainerDefinitions": [filled]}).changes == ()
    edited = {**filled, "Image": "i:2"}
    assert diff(kind, {"ContainerDefinitions": [template]}, {"ContainerDefinitions": [edited]}).changes


def test_scalar_replacing_list_is_drift(diff: Diff) -> None:
    before = {"Targets": [{"Id": "t", "Arn": "arn:aws:sqs:eu-west-1:111122223333:q"}]}
    assert diff("AWS::Events::Rule", before, {"Targets": "none"}, observed=before).changes


def test_null_list_elements_are_ignored(diff: Diff) -> None:
    tags = [{"Key": "Env", "Value": "dev"}]
    assert diff("AWS::S3::Bucket", {"Tags": tags}, {"Tags": [*tags, None]}).changes == ()


def test_unknown_type_is_compared_literally(diff: Diff) -> None:
    assert diff("AWS::Unheard::Of", {"A": {"B": "1"}}, {"A": {"B": "1"}}).changes == ()
    assert diff("AWS::Unheard::Of", {"A": ["x", "y"]}, {"A": ["y", "x"]}).changes


def test_field_names_match_schema_ignoring_case(diff: Diff) -> None:
    step = {"Action": {"Operation": "UPPER_CASE", "Parameters": {"sourceColumn": "a"}}}
    recased = {"Action": {"Operation": "UPPER_CASE", "Parameters": {"SourceColumn": "a"}}}
    other = {"Action": {"Operation": "UPPER_CASE", "Parameters": {"SourceColumn": "b"}}}
    assert diff("AWS::DataBrew::Recipe", {"Steps": [step]}, {"Steps": [recased]}).changes == ()
    assert diff("AWS::DataBrew::Recipe", {"Steps": [step]}, {"Steps": [other]}).changes


def test_property_is_matched_under_its_alternate_name(diff: Diff) -> None:
    machine, kind = {"StartAt": "A", "States": {}}, "AWS::StepFunctions::StateMachine"
    text = '{"States": {}, "StartAt": "A"}'
    assert diff(kind, {"DefinitionString": text}, {"Definition": machine}).changes == ()
    assert diff(kind, {"DefinitionString": text}, {"Definition": {**machine, "StartAt": "B"}}).changes


def test_service_written_value_is_drift_only_if_declared(diff: Diff) -> None:
    def table(location: str) -> dict[str, object]:
        return {"TableInput": {"Parameters": {"table_type": "ICEBERG", "metadata_location": location}}}

    assert diff("AWS::Glue::Table", {}, table("s3://b/2"), observed=table("s3://b/1")).changes == ()
    declared = table("s3://b/1")
    assert diff("AWS::Glue::Table", declared, table("s3://b/2"), observed=declared).changes
