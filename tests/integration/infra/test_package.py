"""The wheel is complete, and works in a third-party CDK app."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

# Import before the CDK: this selects the Node.js binary.
import infra  # noqa: F401
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.model import SourceKind
from tests.support.paths import ROOT

LEFTOVERS = (
    "infra/watched-stacks.toml",
    "infra/cdk.context.json",
    "infra/cdk.out/Driftwarden.template.json",
    "infra/cdk.out/asset.1/runtime/gate.py",
    "infra/node_modules/aws-cdk/build.py",
)
"""Files that a used checkout may have, and that must not be published."""


def list_files(folder: Path) -> dict[str, bytes]:
    """Return the contents of the files below a folder by relative path, without generated ones."""
    paths = {path.relative_to(folder).as_posix(): path for path in folder.rglob("*") if path.is_file()}
    generated = re.compile(r"__pycache__/|\.egg-info/|cdk\.out/|node_modules/")
    return {name: path.read_bytes() for name, path in paths.items() if not generated.search(name)}


def build(kind: str, project: Path, out: Path) -> Path:
    """Build a `wheel` or an `sdist` as pip does, and return the folder to which it is unpacked."""
    program = f"from setuptools import build_meta; build_meta.build_{kind}({str(out)!r})"
    subprocess.run([sys.executable, "-c", program], cwd=project, capture_output=True, check=True)
    (archive,) = out.iterdir()
    if kind == "wheel":
        shutil.unpack_archive(archive, out, "zip")
        return out
    subprocess.run(["tar", "-xf", archive, "-C", out], check=True)
    return out / archive.name.removesuffix(".tar.gz")


@pytest.fixture(scope="module")
def checkout(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of the project, because a build writes into it."""
    folder = tmp_path_factory.mktemp("checkout")
    ignored = shutil.ignore_patterns("__pycache__", "*.egg-info", "cdk.out", "node_modules")
    for name in ("functions", "infra"):
        shutil.copytree(ROOT / name, folder / name, ignore=ignored)
    for name in ("pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(ROOT / name, folder)
    for name in LEFTOVERS:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).touch()
    return folder


@pytest.fixture(scope="module")
def sources(checkout: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The unpacked wheel."""
    return build("wheel", checkout, tmp_path_factory.mktemp("wheel"))


def test_wheel_has_every_source_file_unchanged_and_nothing_else(sources: Path) -> None:
    """If this fails, correct `package-data` in pyproject.toml."""
    checkout_only = {
        "requirements.txt",
        "package.json",
        "package-lock.json",
        "watched-stacks.toml",
        "cdk.context.json",
    }
    expected = {
        name if name.startswith("driftwarden/") else f"driftwarden_cdk/functions/{name}": body
        for name, body in list_files(ROOT / "functions").items()
    } | {
        f"driftwarden_cdk/{name}": body
        for name, body in list_files(ROOT / "infra").items()
        if name not in checkout_only
    }
    (record,) = sources.glob("*.dist-info/RECORD")
    packaged = {line.partition(",")[0] for line in record.read_text().splitlines()}
    assert {name for name in packaged if ".dist-info/" not in name} == expected.keys()
    assert [name for name, body in expected.items() if (sources / name).read_bytes() != body] == []


def test_source_distribution_builds_the_same_wheel(checkout: Path, sources: Path, tmp_path: Path) -> None:
    sdist = build("sdist", checkout, tmp_path / "sdist")
    assert [name for name in LEFTOVERS if (sdist / name).exists()] == []
    rebuilt = build("wheel", sdist, tmp_path / "wheel")
    (first,), (second,) = (wheel.glob("*.dist-info/RECORD") for wheel in (sources, rebuilt))
    assert first.read_text().splitlines() == second.read_text().splitlines()


def test_constructs_do_not_import_the_name_that_they_have_in_a_checkout() -> None:
    absolute = re.compile(rb"^\s*(from|import) infra\b", re.MULTILINE)
    assert [name for name, body in list_files(ROOT / "infra").items() if absolute.search(body)] == []


def run(program: Path, sources: Path, out: Path) -> subprocess.CompletedProcess[str]:
    """Run a CDK app outside the checkout, without bundling."""
    cdk_environment = {
        "CDK_OUTDIR": str(out),
        "CDK_CONTEXT_JSON": json.dumps({"aws:cdk:bundling-stacks": []}),
        # Validation is slow and only produces warnings.
        "CDK_VALIDATION": "false",
    }
    environment = {**os.environ, **cdk_environment, "PYTHONPATH": str(sources)}
    command = [sys.executable, "-c", program.read_text(encoding="utf-8")]
    return subprocess.run(command, env=environment, cwd=out, capture_output=True, text=True, check=False)


def test_example_app_synthesizes(sources: Path, tmp_path: Path) -> None:
    result = run(sources / "driftwarden_cdk" / "examples" / "in_your_app.py", sources, tmp_path)
    assert result.returncode == 0, result.stderr
    resources = json.loads((tmp_path / "Operations.template.json").read_text())["Resources"]
    functions = [r["Properties"] for r in resources.values() if r["Type"] == "AWS::Lambda::Function"]
    scans = [f["Description"] for f in functions if f["Handler"] == "scan_stack.handler.handler"]
    assert sorted(scans) == [
        "Driftwarden: scans Billing in us-east-1",
        "Driftwarden: scans Shop in eu-central-1",
        "Driftwarden: scans the stacks of fleets",
    ]
    machines = [r for r in resources.values() if r["Type"] == "AWS::StepFunctions::StateMachine"]
    assert {m["Properties"]["StateMachineName"] for m in machines} == {
        f"Operations-{name}"
        for name in ("revert", "run", "remind", "decide", "fleets-previews", "manual-previews")
    }
    (watcher,) = (f for f in functions if f["Handler"] == "process_change_events.handler.handler")
    assert "WriterRole" in json.dumps(watcher["Environment"]["Variables"]["OWN_ROLES"]), "ignores reverts"
    tagged = {tag["Value"] for f in functions for tag in f["Tags"] if tag["Key"] == "application"}
    assert tagged == {"driftwarden"}


def test_gate_requires_revertible_stack() -> None:
    import aws_cdk as cdk

    from infra.library import ApprovalGate, DriftScanner, WatchedStack

    stack = cdk.Stack(cdk.App(context={"aws:cdk:bundling-stacks": []}), "Mine")
    shop = WatchedStack(name="Shop", source=SourceKind.CDKD, region="us-east-1")
    scanner = DriftScanner(stack, "Drift", stacks=[shop])
    with pytest.raises(ConfigurationError, match="No stack of Mine/Drift allows reverts"):
        ApprovalGate(stack, "Gate", scanner=scanner)
