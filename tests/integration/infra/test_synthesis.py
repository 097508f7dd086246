"""What we give the CDK arrives in the templates, and each state machine there is valid."""

import json
import re
from dataclasses import dataclass
from typing import Any, Final

import pytest
from jsii import _kernel

from driftwarden_cdk.approval import construct
from driftwarden_cdk.fleet import machines
from driftwarden_cdk.shared.state_machine import create_state_machine
from scripts.synthesis import EXAMPLE, SynthesizedApp, synthesize
from tests.support.infra.definitions import read_definitions
from tests.support.infra.templates import find_by_prefix

READERS: Final = [f"arn:aws:iam::{444455550000 + number}:role/driftwarden-reader" for number in range(26)]
FLEETS: Final = f"""
[[fleets]]
name = "here"
include = ["Here*"]

[[fleets]]
name = "many"
role_arns = {json.dumps(READERS)}
forward_events = true

[[fleets]]
name = "all"
organization_id = "o-a1b2c3d4e5"
forward_events = true
revert = true
revert_units = ["ou-ab12-22222222"]
"""


@dataclass(frozen=True)
class Synthesis:
    """A deployment of every shape, with what Python gave the CDK."""

    app: SynthesizedApp
    definitions: dict[str, Any]
    mappings: list[dict[str, Any]]


@pytest.fixture(scope="module")
def synthesis(tmp_path_factory: pytest.TempPathFactory) -> Synthesis:
    definitions, mappings = {}, []
    serialize = _kernel._make_reference_for_native

    def record_definition(*args: Any, **options: Any) -> Any:
        definitions[options["name"]] = options["definition"]
        return create_state_machine(*args, **options)

    def record_mapping(kernel: Any, value: Any) -> Any:
        if isinstance(value, dict):
            mappings.append(value)
        return serialize(kernel, value)

    folder = tmp_path_factory.mktemp("shapes")
    (folder / "config.toml").write_text(EXAMPLE.read_text() + FLEETS)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(construct, "create_state_machine", record_definition)
        patch.setattr("driftwarden_cdk.respond.construct.create_state_machine", record_definition)
        patch.setattr(machines, "create_state_machine", record_definition)
        patch.setattr(_kernel, "_make_reference_for_native", record_mapping)
        return Synthesis(synthesize(folder / "config.toml", folder / "out"), definitions, mappings)


def test_no_value_is_lost_between_python_and_the_template(synthesis: Synthesis) -> None:
    """The bridge to the CDK drops a key whose value is None, also in a policy or an event pattern."""
    given = {
        name: json.loads(re.sub(r"\$\{Token\[[^]]+\]\}", "token", json.dumps(definition)))
        for name, definition in synthesis.definitions.items()
    }
    shipped = {}
    for machine in synthesis.app.find_resources("AWS::StepFunctions::StateMachine").values():
        _, parts = machine["DefinitionString"]["Fn::Join"]
        text = "".join(part if isinstance(part, str) else "token" for part in parts)
        shipped[machine["StateMachineName"]] = json.loads(text)

    assert len(shipped) == 11
    assert shipped == given
    assert any("errorCode" in mapping for mapping in synthesis.mappings), "event patterns are recorded too"
    assert [mapping for mapping in synthesis.mappings if None in mapping.values()] == []


def test_each_writer_is_told_the_default_key_of_both_buckets(synthesis: Synthesis) -> None:
    """The header overrides a bucket's default, so with another key, readers could not open the objects."""
    app = synthesis.app
    key = app.templates["Driftwarden"]["Outputs"]["BucketKeyArn"]["Value"]
    buckets = app.find_resources("AWS::S3::Bucket")
    for prefix in ("ReportsBucket", "ReportsControl"):
        (rule,) = find_by_prefix(buckets, prefix)["BucketEncryption"]["ServerSideEncryptionConfiguration"]
        assert rule["ServerSideEncryptionByDefault"] == {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": key}
    for function in app.find_resources("AWS::Lambda::Function").values():
        assert function["Environment"]["Variables"]["BUCKET_KEY_ARN"] == key


def lint_definitions(definitions: dict[str, Any]) -> list[str]:
    """cfn-lint skips an `Fn::Join`, but parses a plain string. In a `Definition`, it would reject a null."""
    from cfnlint.api import ManualArgs, lint  # Slow to import.

    role = "arn:aws:iam::123456789012:role/machine"
    resources = {
        re.sub(r"\W", "", name): {
            "Type": "AWS::StepFunctions::StateMachine",
            "Properties": {"RoleArn": role, "DefinitionString": json.dumps(definition)},
        }
        for name, definition in definitions.items()
    }
    matches = lint(json.dumps({"Resources": resources}), config=ManualArgs(regions=["us-east-1"]))
    return [f"{match.rule.id} {match.message}" for match in matches]


def test_cfn_lint_accepts_each_definition(synthesis: Synthesis) -> None:
    assert lint_definitions(read_definitions(synthesis.app)) == []


def test_cfn_lint_notices_a_misspelled_field_in_a_nested_map(synthesis: Synthesis) -> None:
    definition = read_definitions(synthesis.app)["fleets-all"]
    region = definition["States"]["Scan"]["ItemProcessor"]["States"]["ScanRegion"]
    region["MaxConcurrence"] = region.pop("MaxConcurrency")
    assert any("MaxConcurrence" in match for match in lint_definitions({"all": definition}))


@pytest.mark.parametrize("name", ["fleets-many", "manual-many", "fleets-all", "manual-all"])
def test_listing_keeps_the_shards_for_the_discovery(synthesis: Synthesis, name: str) -> None:
    """Without `ResultPath`, a state's result replaces its input."""
    states = read_definitions(synthesis.app)[name]["States"]
    assert states["Discover"]["Parameters"]["Payload"]["shards.$"] == "$.accounts.shards"
    assert states["ListStacks"]["ResultPath"] is None
