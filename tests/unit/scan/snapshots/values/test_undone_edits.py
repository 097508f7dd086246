"""After an undo, AWS often says "off" where it said nothing before. That ends the finding."""

from typing import Any

import pytest

from driftwarden.core.model import ABSENT, UNKNOWN
from driftwarden.core.property_paths import replace_value
from driftwarden.resources.registry import list_types
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

# For these, "nothing" is a state of its own, and the initial value is a change from it.
REAL_EMPTY_VALUES: tuple[Any, ...] = ({"Rules": []}, {"ServerSideEncryptionConfiguration": []})


def list_off_values(prop: Prop) -> list[Any]:
    """Return what AWS can say after an undo: what a revert sends, and a default."""
    values = [prop.reset_value, prop.default]
    if prop.empty not in REAL_EMPTY_VALUES:
        values.append(prop.initial_value)
    return [value for value in values if value not in (ABSENT, UNKNOWN, prop.empty) and not callable(value)]


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize(
    "spec",
    [spec for spec in list_types() if any(map(list_off_values, spec.properties.values()))],
    ids=lambda spec: spec.name,
)
def test_off_in_place_of_nothing_is_no_finding(source: str, spec: ResourceType) -> None:
    reported = []
    for name, prop in spec.properties.items():
        if "*" in name:
            continue
        path = tuple(name.split("."))
        for off in list_off_values(prop):
            resource = WatchedResource(source, make_record(spec.name), replace_value({}, path, prop.empty))
            resource.scan()
            if resource.scan(replace_value({}, path, off)):
                reported.append((name, prop.empty, off))
    assert reported == []


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize(
    ("kind", "name", "values"),
    [
        ("SNS::Topic", "TracingConfig", ("", "Active", "PassThrough")),
        ("SNS::Topic", "SignatureVersion", ("", "2", "1")),
        ("SNS::Topic", "SignatureVersion", ("1", "2", "")),
        ("SecretsManager::Secret", "KmsKeyId", ("", "alias/own", "alias/aws/secretsmanager")),
        ("CloudWatch::Alarm", "TreatMissingData", ("", "notBreaching", "missing")),
        ("CloudWatch::Alarm", "TreatMissingData", ("missing", "notBreaching", "")),
        ("Glue::Job", "ExecutionClass", ("", "FLEX", "STANDARD")),
        ("DynamoDB::Table", "TableClass", (ABSENT, "STANDARD_INFREQUENT_ACCESS", "STANDARD")),
        (
            "Cognito::UserPoolClient",
            "RefreshTokenRotation",
            (
                ABSENT,
                {"Feature": "ENABLED", "RetryGracePeriodSeconds": 10},
                {"Feature": "DISABLED", "RetryGracePeriodSeconds": 0},
            ),
        ),
    ],
)
def test_finding_ends_when_the_edit_is_undone(source: str, kind: str, name: str, values: Any) -> None:
    deployed, edited, undone = (replace_value({}, (name,), value) for value in values)
    resource = WatchedResource(source, make_record(kind), deployed)

    assert resource.scan() == []
    assert resource.scan(edited) == [name]
    assert resource.scan(undone) == []
    assert resource.scan(edited) != []


@pytest.mark.parametrize("source", SOURCES)
def test_initial_value_in_place_of_a_real_empty_state_is_an_edit(source: str) -> None:
    record = make_record("S3::Bucket")
    resource = WatchedResource(source, record, {"OwnershipControls": {"Rules": []}})
    resource.scan()

    assert resource.scan({"OwnershipControls": {"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]}})
