"""The wheel has all that a deployment needs, under two top-level names of our own."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.paths import ROOT

LEFTOVERS = (
    "build/lib/driftwarden/deleted.py",
    "functions/driftwarden/__pycache__/deleted.cpython-311.pyc",
    "functions/runtime/__pycache__/deleted.cpython-311.pyc",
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
    generated = re.compile(r"__pycache__/|cdk\.out/|node_modules/")
    return {name: path.read_bytes() for name, path in paths.items() if not generated.search(name)}


def build(kind: str, project: Path, out: Path) -> Path:
    """Build a `wheel` or an `sdist` as pip does, and return the folder to which it is unpacked."""
    program = f"from hatchling import build; build.build_{kind}({str(out)!r})"
    subprocess.run([sys.executable, "-c", program], cwd=project, capture_output=True, check=True)
    (archive,) = out.iterdir()
    if kind == "wheel":
        shutil.unpack_archive(archive, out, "zip")
        return out
    subprocess.run(["tar", "-xf", archive, "-C", out], check=True)
    return out / archive.name.removesuffix(".tar.gz")


@pytest.fixture(scope="module")
def checkout(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of the project, with the files that use leaves in it."""
    folder = tmp_path_factory.mktemp("checkout")
    ignored = shutil.ignore_patterns("__pycache__", "cdk.out", "node_modules")
    for name in ("functions", "infra"):
        shutil.copytree(ROOT / name, folder / name, ignore=ignored)
    (folder / "scripts").mkdir()
    for name in ("pyproject.toml", "README.md", "LICENSE", ".gitignore", "scripts/build_hook.py"):
        shutil.copy(ROOT / name, folder / name)
    for name in LEFTOVERS:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).touch()
    return folder


@pytest.fixture(scope="module")
def sources(checkout: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The unpacked wheel."""
    return build("wheel", checkout, tmp_path_factory.mktemp("wheel"))


def test_wheel_has_every_source_file_unchanged_and_nothing_else(sources: Path) -> None:
    """If this fails, correct `tool.hatch.build` in pyproject.toml."""
    app = list_files(ROOT / "infra/driftwarden_cdk")
    expected = {f"driftwarden_cdk/{name}": body for name, body in app.items()}
    for name, body in list_files(ROOT / "functions").items():
        expected[name if name.startswith("driftwarden/") else f"driftwarden_cdk/functions/{name}"] = body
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
