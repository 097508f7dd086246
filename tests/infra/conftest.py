"""Fixtures that synthesize the CDK app once per test session."""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest

# Import before the CDK: this selects the Node.js binary.
import infra
from tests.shared import made_once

ROOT = Path(infra.__file__).parent
EXAMPLE = ROOT / "watched-stacks.example.toml"


class Synthesized:
    """A merged view of a deployment's templates and its cdk-nag report."""

    def __init__(self, assembly: Path) -> None:
        self.paths = sorted(assembly.glob("*.template.json"), key=lambda path: len(path.name))
        self.templates: dict[str, Any] = {
            path.name.removesuffix(".template.json"): json.loads(path.read_text()) for path in self.paths
        }
        self.path = self.paths[0]
        self.validation: dict[str, Any] = json.loads((assembly / "validation-report.json").read_text())
        exports = {
            output["Export"]["Name"]: output["Value"]
            for template in self.templates.values()
            for output in template.get("Outputs", {}).values()
            if "Export" in output
        }
        self.resources: dict[str, Any] = {}
        self.stack_of: dict[str, str] = {}
        for stack, template in self.templates.items():
            for key, resource in template["Resources"].items():
                # Disambiguate logical ids that occur in several stacks.
                name = key if key not in self.resources else f"{key}@{len(self.resources)}"
                self.resources[name] = imported(resource, exports)
                self.stack_of[name] = stack

    def accepted(self, logical_id: str) -> str:
        """Return the metadata, including cdk-nag suppressions, of a resource and its ancestors as JSON."""
        kept: dict[str, list[dict[str, Any]]] = json.loads(
            self.path.with_name(f"{self.stack_of[logical_id]}.metadata.json").read_text()
        )
        (path,) = (
            path
            for path, entries in kept.items()
            if logical_id.partition("@")[0]
            in [e["data"] for e in entries if e["type"] == "aws:cdk:logicalId"]
        )
        return json.dumps([entries for at, entries in kept.items() if f"{path}/".startswith(f"{at}/")])

    def of_type(self, name: str) -> dict[str, dict[str, Any]]:
        """Return the properties of all resources of a type, by logical id."""
        return {key: r["Properties"] for key, r in self.resources.items() if r["Type"] == name}

    def policy(self, stack: str) -> list[dict[str, Any]]:
        """Return the allow statements of a watched stack's scanner role."""
        return self.policy_of(f"Scan{stack}")

    def policy_of(self, start: str) -> list[dict[str, Any]]:
        """Return the allow statements of the roles whose logical id starts with `prefix`."""
        return [s for s in self._statements(start) if s["Effect"] == "Allow"]

    def denied_to(self, start: str) -> list[dict[str, Any]]:
        """Return the deny statements of the roles whose logical id starts with `prefix`."""
        return [s for s in self._statements(start) if s["Effect"] == "Deny"]

    def _statements(self, start: str) -> list[dict[str, Any]]:
        roles = {key for key in self.of_type("AWS::IAM::Role") if key.startswith(start)}
        statements: list[dict[str, Any]] = []
        for kind in ("AWS::IAM::Policy", "AWS::IAM::ManagedPolicy"):
            for properties in self.of_type(kind).values():
                if {role["Ref"] for role in properties.get("Roles", [])} & roles:
                    statements += properties["PolicyDocument"]["Statement"]
        return statements


def synthesize(
    config: Path,
    out: Path,
    *,
    target: str = "lambda",
    add: Callable[[Any], object] | None = None,
    validated: bool = False,
) -> Synthesized:
    """Synthesize the app without bundling. `validated` enables the CDK's slow template validation."""
    import aws_cdk as cdk

    from infra.app import build
    from infra.limits import check

    flags = json.loads((ROOT / "cdk.json").read_text())["context"]
    given = {**flags, "config": str(config), "target": target, "aws:cdk:bundling-stacks": []}
    app = cdk.App(outdir=str(out), context=given, builtin_cloud_formation_validation=validated)
    stack = build(app)
    if add:
        add(stack)
    app.synth()
    check(out)
    return Synthesized(out)


def imported(value: Any, exports: dict[str, Any]) -> Any:
    """Replace each `Fn::ImportValue` with the exported value."""
    if isinstance(value, list):
        return [imported(item, exports) for item in value]
    if not isinstance(value, dict):
        return value
    if "Fn::ImportValue" in value:
        return exports[value["Fn::ImportValue"]]
    return {key: imported(item, exports) for key, item in value.items()}


@pytest.fixture(scope="session")
def example(tmp_path_factory: pytest.TempPathFactory) -> Synthesized:
    """The example configuration: `Shop` lists its types, `Billing` uses all, `Partner` is cross-account."""
    return Synthesized(made_once(tmp_path_factory, "example", partial(synthesize, EXAMPLE, validated=True)))


@pytest.fixture(scope="session")
def crowd(tmp_path_factory: pytest.TempPathFactory) -> Synthesized:
    """A deployment with more stack settings than fit in a Lambda environment."""
    stacks = "".join(
        f'[[stacks]]\nname = "Stack{"x" * 60}{n}"\nregion = "us-east-1"\nstate_prefix = "other"\n'
        'resource_types = ["AWS::SQS::Queue"]\nrevert = true\nwatch_events = true\n'
        for n in range(40)
    )

    def make(folder: Path) -> None:
        config = folder.with_suffix(".toml")
        config.write_text(stacks)
        synthesize(config, folder)

    return Synthesized(made_once(tmp_path_factory, "crowd", make))


@pytest.fixture
def write_config(tmp_path: Path) -> Callable[[str], Path]:
    """Return a function that writes a configuration file and returns its path."""

    def write(text: str) -> Path:
        path = tmp_path / "watched-stacks.toml"
        path.write_text(text)
        return path

    return write
