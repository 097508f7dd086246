"""Build the wheel, the source distribution and the single template in `dist/`, and check the first two.

The distribution has two packages. `driftwarden` is the core and the CLI. `driftwarden_cdk` is `infra/`,
renamed to avoid conflicts, together with the Lambda handlers that it deploys.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import tomllib
import zipfile
from pathlib import Path
from typing import Any, Final

from infra.template.build import write_template

ROOT: Final = Path(__file__).resolve().parents[1]
DIST: Final = ROOT / "dist"
MAX_WHEEL_BYTES: Final = 3_600_000
"""Catches files that are packaged by mistake. Half of the wheel is AWS's schemas and IAM access levels."""
_INFRA_IMPORT: Final = re.compile(r"^(\s*(?:from|import) )infra\b", re.MULTILINE)
_UNWANTED: Final = shutil.ignore_patterns("__pycache__", "*.egg-info", ".*")
_NON_DATA_SUFFIXES: Final = (".py", ".pyc", ".md")
_SNIPPET: Final = """
from driftwarden import read_back
reveal_type(read_back)
"""
_FUNCTIONS: Final = """
import importlib, pathlib, sys, driftwarden
functions = pathlib.Path(driftwarden.__file__).parents[1] / "driftwarden_cdk" / "functions"
sys.path.insert(0, str(functions))
for handler in functions.glob("*/handler.py"):
    importlib.import_module(f"{handler.parent.name}.handler")
"""
_CORE: Final = """
import importlib, pathlib, pkgutil, subprocess, sys, botocore.session, driftwarden
from driftwarden.resources.registry import list_types
for module in pkgutil.walk_packages(driftwarden.__path__, "driftwarden."):
    importlib.import_module(module.name)
session = botocore.session.get_session()
for spec in list_types():
    for call in spec.calls:
        session.get_service_model(call.service or spec.service).operation_model(call.operation)
cli = pathlib.Path(sys.executable).with_name("driftwarden")
for arguments, expected in (([], "Usage:"), (["--wrong"], "No such option"), (["types"], "AWS::SQS::Queue")):
    result = subprocess.run([cli, *arguments], capture_output=True, text=True)
    assert expected in result.stdout + result.stderr and "Traceback" not in result.stderr, result
"""
_APP: Final = """
import pathlib, runpy, driftwarden
runpy.run_path(str(pathlib.Path(driftwarden.__file__).parents[1] / "driftwarden_cdk/examples/in_your_app.py"))
assert list(pathlib.Path("out").glob("asset.*")), "nothing was bundled"
"""


def stage(folder: Path) -> None:
    """Copy the sources into `folder` in the layout of the distribution."""
    for name in ("pyproject.toml", "README.md", "LICENSE", "CHANGELOG.md"):
        shutil.copy(ROOT / name, folder)
    functions, cdk = folder / "functions", folder / "functions" / "driftwarden_cdk"
    shutil.copytree(ROOT / "functions" / "driftwarden", functions / "driftwarden", ignore=_UNWANTED)
    infra = ROOT / "infra"
    packages = [infra, *(marker.parent for marker in infra.glob("*/__init__.py"))]
    for source in (module for package in packages for module in package.glob("*.py")):
        if source.name in ("manage.py", "migration.py") or source.parent.name == "template":
            continue  # They need the CDK CLI and cdk.json of a checkout.
        target = cdk / source.relative_to(infra)
        target.parent.mkdir(parents=True, exist_ok=True)
        text = source.read_text(encoding="utf-8")
        target.write_text(_INFRA_IMPORT.sub(r"\1driftwarden_cdk", text), encoding="utf-8")
    shutil.copy(ROOT / "infra" / "watched-stacks.example.toml", cdk)
    shutil.copytree(ROOT / "infra" / "examples", cdk / "examples", ignore=_UNWANTED)
    for handler in sorted((ROOT / "functions").glob("*/__init__.py")):
        if handler.parent.name != "driftwarden":
            shutil.copytree(handler.parent, cdk / "functions" / handler.parent.name, ignore=_UNWANTED)
    shutil.copy(ROOT / "functions" / "requirements.txt", cdk / "functions")


def build() -> tuple[Path, Path]:
    """Build the wheel and the source distribution, and return their paths."""
    shutil.rmtree(DIST, ignore_errors=True)
    with tempfile.TemporaryDirectory() as scratch:
        stage(Path(scratch))
        uv = Path(sys.executable).with_name("uv")
        run(uv, "build", "--quiet", "--no-build-isolation", "--python", sys.executable, "-o", DIST, scratch)
    (wheel,), (sdist,) = DIST.glob("*.whl"), DIST.glob("*.tar.gz")
    return wheel, sdist


def check_contents(wheel: Path, sdist: Path) -> None:
    """Check that the distributions contain all data files and no tests."""
    with zipfile.ZipFile(wheel) as packed:
        names = packed.namelist()
    with tarfile.open(sdist) as packed_sources:
        sources = packed_sources.getnames()
    unexpected = {name.partition("/")[0] for name in names if not name.startswith("driftwarden")}
    tests = [name for name in [*names, *sources] if re.search(r"(^|/)(tests?|conftest)(/|_|\.)", name)]
    if unexpected or tests:
        raise SystemExit(f"the package contains unexpected files: {sorted(unexpected)} {tests[:5]}")
    functions = ROOT / "functions"
    data = {path for path in (functions / "driftwarden").rglob("*") if path.suffix not in _NON_DATA_SUFFIXES}
    missing = {str(path.relative_to(functions)) for path in data if path.is_file()} - set(names)
    if missing:
        raise SystemExit(f"add these files to package-data in pyproject.toml: {sorted(missing)}")
    if (size := wheel.stat().st_size) > MAX_WHEEL_BYTES:
        raise SystemExit(f"{wheel.name} has {size:,} bytes; the limit is {MAX_WHEEL_BYTES:,}")


def check_installed(*distributions: Path) -> None:
    """Install the wheel in a fresh environment, then check the CLI, type hints and metadata."""
    with tempfile.TemporaryDirectory() as scratch:
        python = Path(scratch, "venv", "bin", "python")
        run(sys.executable, ROOT / "scripts" / "make_venv.py", python.parents[1])
        pip = (python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check")
        run(*pip, distributions[0])
        run(python.with_name("driftwarden"), "types", "AWS::SQS::Queue", cwd=scratch)
        snippet = Path(scratch, "snippet.py")
        snippet.write_text(_SNIPPET, encoding="utf-8")
        output = run(
            *(sys.executable, "-m", "mypy", "--strict", "--python-executable", python, snippet), cwd=scratch
        )
        if "def (" not in output:
            raise SystemExit(f"mypy does not see the package's types: {output}")
        run(*pip, "--require-hashes", "--requirement", ROOT / "scripts" / "dist-requirements.txt")
        run(python, "-m", "twine", "check", "--strict", *distributions)


def check_extras(wheel: Path) -> None:
    """Check that `[lambda]` can import the handlers and `[infra]` can synthesize the example app."""
    for extra, program in (("lambda", _FUNCTIONS), ("infra", _APP)):
        with tempfile.TemporaryDirectory() as scratch:
            python = Path(scratch, "venv", "bin", "python")
            run(sys.executable, ROOT / "scripts" / "make_venv.py", python.parents[1])
            run(python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", f"{wheel}[{extra}]")
            run_program(python, program, scratch)


def check_lowest_versions(wheel: Path) -> None:
    """Run the CLI, the handlers and the example app with the lowest versions that the wheel allows."""
    metadata = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    extras = metadata["optional-dependencies"]
    # Naming them makes them direct requirements, which uv resolves to their lowest versions.
    requirements = [*metadata["dependencies"], *extras["lambda"], *extras["infra"]]
    uv = Path(sys.executable).with_name("uv")
    with tempfile.TemporaryDirectory() as scratch:
        python = Path(scratch, "venv", "bin", "python")
        run(sys.executable, ROOT / "scripts" / "make_venv.py", python.parents[1])
        run(uv, "pip", "install", "--python", python, "--resolution=lowest-direct", wheel, *requirements)
        for program in (_CORE, _FUNCTIONS, _APP):
            run_program(python, program, scratch)


def run_program(python: Path, program: str, folder: str) -> None:
    """Run Python code in `folder`, which is also its home, so that no cached bundle is used."""
    variables = {"HOME": folder, "CDK_OUTDIR": f"{folder}/out", "AWS_DEFAULT_REGION": "eu-central-1"}
    run(python, "-c", program, cwd=folder, **variables)


def run(*command: Any, cwd: str | Path = ROOT, **environment: str) -> str:
    """Run a command and return its standard output. Exit if it fails."""
    arguments = [str(part) for part in command]
    settings = {**os.environ, **environment}
    result = subprocess.run(  # noqa: S603
        arguments, cwd=cwd, env=settings, capture_output=True, text=True, check=False
    )
    if result.returncode:
        raise SystemExit(f"{command[0]} failed:\n{result.stdout}{result.stderr}")
    return result.stdout


def main() -> None:
    wheel, sdist = build()
    check_contents(wheel, sdist)
    check_installed(wheel, sdist)
    check_extras(wheel)
    check_lowest_versions(wheel)
    write_template(DIST / "cloudformation")
    for distribution in (wheel, sdist, *sorted(DIST.glob("cloudformation/*"))):
        print(f"{distribution.relative_to(ROOT)}  {distribution.stat().st_size:,} bytes")


if __name__ == "__main__":
    main()
