"""Reading cloud assemblies, which are untrusted."""

import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.errors import StateUnreadable, UsageError
from driftwarden.predeploy.assembly import read_assembly, select_new_stacks
from tests.support.cli.runner import invoke_cli
from tests.support.cloudformation.assembly import write_assembly

EMPTY: Any = {"Resources": {}}
SECRET = "quiet-heron"
TEMPLATE = "Shop.template.json"


def write(name: str, content: str | bytes) -> Callable[[Path], object]:
    return lambda root: (root / name).write_bytes(content.encode() if isinstance(content, str) else content)


def declare(**artifact: Any) -> Callable[[Path], object]:
    stack = {"type": "aws:cloudformation:stack", "properties": {"templateFile": TEMPLATE}}
    return write("manifest.json", json.dumps({"artifacts": {"Shop": stack | artifact}}))


def replace_template(create: Callable[[Path], object]) -> Callable[[Path], object]:
    def damage(root: Path) -> None:
        (root / TEMPLATE).unlink()
        create(root / TEMPLATE)

    return damage


DAMAGE = [
    (lambda root: (root / "manifest.json").unlink(), "has no manifest.json"),
    (write("manifest.json", f"{{{SECRET}"), "is not a JSON object"),
    (write("manifest.json", "[" * 100_000), "is not a JSON object"),
    (write("manifest.json", b"\xff"), "not UTF-8"),
    (write("manifest.json", "{}"), "contains no stacks"),
    (write("manifest.json", '{"missing": [{}]}'), "context lookups"),
    (write("assets.json", '{"files": 1}'), "has an invalid files"),
    (declare(properties=SECRET), "has an invalid artifacts.Shop.properties"),
    (declare(environment="aws://1/evil.example.com"), "invalid name, environment"),
    (declare(properties={"templateFile": TEMPLATE, "stackName": "*"}), "invalid name, environment"),
    (declare(properties={"templateFile": "../outside.json"}), "is outside"),
    (declare(properties={"templateFile": "/etc/passwd"}), "is outside"),
    (declare(properties={"templateFile": "a\0b"}), "not a valid file name"),
    (declare(properties={"templateFile": "x" * 5000}), "x" * 50),
    (declare(type="cdk:cloud-assembly", properties={"directoryName": "."}), "repeated"),
    (declare(type="cdk:cloud-assembly", properties={"directoryName": "Prod"}), "does not exist"),
    (replace_template(lambda path: path.symlink_to("../outside.json")), "is outside"),
    (replace_template(lambda path: path.symlink_to(path)), TEMPLATE),
    (replace_template(os.mkfifo), "not a regular file"),
    (lambda root: os.truncate(root / TEMPLATE, 2**30), "is larger than"),
    (write(TEMPLATE, f"Resources: [{SECRET}"), "not valid JSON or YAML"),
    (write(TEMPLATE, "[" * 100_000), "nested more than"),
    (write(TEMPLATE, "Resources: " + "[" * 1_001 + "]" * 1_001), "nested more than 100 levels deep"),
]


@pytest.mark.parametrize(("damage", "message"), DAMAGE)
def test_unusable_assembly_exits_2_before_any_request(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], damage: Callable[[Path], object], message: str
) -> None:
    (tmp_path / "outside.json").write_text(json.dumps(EMPTY))
    root = write_assembly(tmp_path / "cdk.out", {"Shop": EMPTY})
    damage(root)
    result = invoke_cli(capsys, "predeploy", str(root), "--json")
    assert (result.status, result.out, SECRET in result.err) == (2, "", False)
    assert message in result.err


@pytest.mark.parametrize("error", [KeyError(SECRET), PermissionError(SECRET)])
def test_unexpected_error_exits_2(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, error: Exception
) -> None:
    monkeypatch.setattr("driftwarden.cli.commands.predeploy.run.read_new_stacks", Mock(side_effect=error))
    result = invoke_cli(capsys, "predeploy", "cdk.out")
    assert (result.status, SECRET in result.output) == (2, False)


@pytest.mark.parametrize("options", [("--format", "xml"), ("--parameters", "Stage=a", f"Token={SECRET}")])
def test_wrong_usage_exits_2_without_printing_a_parameter(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], options: tuple[str, ...]
) -> None:
    result = invoke_cli(capsys, "predeploy", str(write_assembly(tmp_path, {"Shop": EMPTY})), *options)
    assert (result.status, options[0] in result.err, SECRET in result.output) == (2, True, False)


def test_selection_includes_the_stacks_that_are_deployed_first(tmp_path: Path) -> None:
    stacks = read_assembly(write_assembly(tmp_path, dict.fromkeys(("Network", "Shop", "Reports"), EMPTY)))
    assert [stack.name for stack in select_new_stacks(stacks, ["Shop"])] == ["Network", "Shop"]
    with pytest.raises(UsageError, match="Did you mean: Shop"):
        select_new_stacks(stacks, ["Shp"])


def test_nested_template_is_found_by_its_asset_and_only_inside_the_assembly(tmp_path: Path) -> None:
    nested = {"Type": "AWS::CloudFormation::Stack"}
    parent = {"Resources": {"Data": nested, "Evil": nested | {"Metadata": {"aws:asset:path": "../x.json"}}}}
    root = write_assembly(tmp_path / "cdk.out", {"Shop": parent}, assets={"abc.json": "data.json"})
    (root / "data.json").write_text(json.dumps(EMPTY))
    (stack,) = read_assembly(root)
    assert stack.find_nested("Data", "https://s3.amazonaws.com/assets/abc.json")
    assert stack.find_nested("Data", "https://s3.amazonaws.com/assets/other.json") is None
    with pytest.raises(StateUnreadable, match="is outside"):
        stack.find_nested("Evil", "")


def test_artifact_of_an_unknown_type_is_ignored(tmp_path: Path) -> None:
    path = write_assembly(tmp_path, {"Shop": EMPTY}) / "manifest.json"
    manifest = json.loads(path.read_text())
    manifest["artifacts"]["Other"] = {"type": "cdk:future", "properties": {"tags": ["a"]}}
    path.write_text(json.dumps(manifest))
    assert [stack.name for stack in read_assembly(tmp_path)] == ["Shop"]
