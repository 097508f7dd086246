"""Template resolution and identifiers against values recorded from CloudFormation."""

import json
from typing import Any

import pytest

from driftwarden.core.model import Properties, ResourceState
from driftwarden.core.unknown_values import has_unknown
from driftwarden.state.template.functions import to_text
from driftwarden.state.template.inputs import Lookups, StackInputs
from driftwarden.state.template.parser import parse_template
from driftwarden.state.template.resolver import TemplateResolver
from tests.support.paths import SHARED

RECORDINGS = SHARED / "cloudformation"

pytestmark = [
    pytest.mark.recorded,
    pytest.mark.skipif(not RECORDINGS.is_dir(), reason="the recorded cases are not available"),
]


def load_cases(name: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in (RECORDINGS / f"{name}.jsonl").read_text().splitlines()[1:]]


def convert_scalars(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: convert_scalars(item) for key, item in value.items()}
    return [convert_scalars(item) for item in value] if isinstance(value, list) else to_text(value)


class RecordedLookups(Lookups):
    def __init__(self, case: dict[str, Any]) -> None:
        self.case = case

    def read_attribute(self, record: ResourceState, name: str) -> Any:
        if name == "IdOfName":
            return self.case["attributes"]["GroupId"]
        return super().read_attribute(record, name)

    def get_deployed_properties(self, logical_id: str) -> Properties | None:
        return dict(json.loads(self.case.get("ResourceProperties", "{}")))


def create_resolver(case: dict[str, Any]) -> TemplateResolver:
    template = {
        "Resources": {"It": {"Type": case["type"], "Properties": case["properties"]}},
        "Outputs": {name: {"Value": {"Fn::GetAtt": ["It", name]}} for name in case.get("attributes", ())},
    }
    inputs = StackInputs(
        stack_id=f"arn:aws:cloudformation:{case['region']}:{case['account']}:stack/Shop/1",
        physical_ids={"It": case["physicalId"]},
    )
    return TemplateResolver(parse_template(template), inputs, RecordedLookups(case))


def test_templates_resolve_to_the_recorded_values() -> None:
    results = []
    for case in load_cases("resolution"):
        inputs = StackInputs.from_description(case["stack"], case["physicalIds"])
        resolver = TemplateResolver(parse_template(case["template"]), inputs)
        for name, expected in case.get("expectedProperties", {}).items():
            results.append((case["id"], resolver.resolve_resource(name).properties, expected))
        for name, expected in case.get("expectedOutputs", {}).items():
            results.append((case["id"], resolver.resolve_output(name), expected))
    assert results
    assert [row for row in results if convert_scalars(row[1]) != convert_scalars(row[2])] == []


def test_ids_translate_to_the_recorded_form() -> None:
    wrong = []
    for case in load_cases("identifiers"):
        record = create_resolver(case).resolve_resource("It")
        expected = case.get("readerId" if record.provisioned_by == "sdk" else "cloudControlId")
        if expected and (record.physical_id != expected or record.id_error or not record.id_verified):
            wrong.append((case["type"], record.physical_id, expected, record.id_error))
    assert wrong == []


def test_derived_attributes_equal_the_recorded_ones() -> None:
    derived = [
        (case["type"], name, value, expected)
        for case in load_cases("identifiers")
        for name, expected in case.get("attributes", {}).items()
        if not has_unknown(value := create_resolver(case).resolve_output(name))
    ]
    assert [row for row in derived if row[2] != row[3]] == []
    assert len(derived) >= 239


def test_stack_events_supply_unknown_properties() -> None:
    for case in load_cases("events"):
        deployed = json.loads(case["ResourceProperties"])
        properties = {name: {"Fn::GetAtt": "Lookup.Value"} for name in deployed}
        template = parse_template(
            {"Resources": {"It": {"Type": case["ResourceType"], "Properties": properties}}}
        )
        inputs = StackInputs(stack_id=case["StackId"], physical_ids={"It": case["PhysicalResourceId"]})
        record = TemplateResolver(template, inputs, RecordedLookups(case)).resolve_resource("It")
        assert (record.properties, record.id_error) == (deployed, None)
