"""Lambda bundles are complete, reproducible and built for the target architecture."""

from __future__ import annotations

import ast
import hashlib
import json
import os
import subprocess
import sys
import time
import zipfile
from pathlib import Path
from typing import Any

import botocore
import pytest
from botocore.loaders import Loader
from botocore.regions import EndpointResolver

from infra.bundling import (
    FUNCTIONS,
    HERE,
    LAMBDA,
    Dependencies,
    Sources,
    Target,
    dependencies,
    finish,
    install,
)
from infra.trimming import services_in_use


@pytest.fixture(autouse=True)
def no_downloads(monkeypatch: pytest.MonkeyPatch) -> None:
    """Prevent uv from downloading an interpreter."""
    monkeypatch.setenv("UV_PYTHON_DOWNLOADS", "never")


WHEEL = {
    "tiny/__init__.py": "ANSWER = 42\n",
    "tiny/inner.py": "def double(number: int) -> int:\n    return 2 * number\n",
    "tiny-1.0.dist-info/METADATA": "Metadata-Version: 2.1\nName: tiny\nVersion: 1.0\n",
    "tiny-1.0.dist-info/WHEEL": "Wheel-Version: 1.0\nGenerator: hand\nRoot-Is-Purelib: true\nTag: {tag}\n",
    "tiny-1.0.dist-info/RECORD": "",
}


def wheel(folder: Path, tag: str) -> Path:
    path = folder / f"tiny-1.0-{tag}.whl"
    with zipfile.ZipFile(path, "w") as archive:
        for name, text in WHEEL.items():
            archive.writestr(name, text.replace("{tag}", tag))
    return path


def digest(folder: Path) -> str:
    """Hash the names, modes, timestamps and contents under a directory."""
    told = hashlib.sha256()
    for path in sorted(folder.rglob("*")):
        content = path.read_bytes() if path.is_file() else b""
        seen = path.stat()
        told.update(repr((path.relative_to(folder), seen.st_mode, int(seen.st_mtime), content)).encode())
    return told.hexdigest()


def build(folder: Path, source: Path, target: Target) -> Path:
    install(folder / "python", target, "--no-index", str(source))
    finish(folder, target, found_at="/opt")
    return folder


@pytest.fixture(scope="module")
def made(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A bundle for this machine."""
    folder = tmp_path_factory.mktemp("bundle")
    return build(folder / "made", wheel(folder, "py3-none-any"), HERE)


def test_bundle_is_reproducible(made: Path, tmp_path: Path) -> None:
    later = wheel(tmp_path, "py3-none-any")
    os.utime(later, (time.time() + 60, time.time() + 60))
    assert digest(made) == digest(build(tmp_path / "again", later, HERE))


def test_bytecode_uses_unchecked_hashes(made: Path) -> None:
    compiled = sorted(made.rglob("*.pyc"))
    assert {path.name.split(".")[0] for path in compiled} == {"__init__", "inner"}
    # PEP 552: bit 0 says hash-based, bit 1 says that the hash is checked.
    assert {path.read_bytes()[4:8] for path in compiled} == {b"\1\0\0\0"}
    assert not any(str(made).encode() in path.read_bytes() for path in compiled)


def test_installer_metadata_is_removed(made: Path) -> None:
    assert {path.name for path in made.glob("python/*.dist-info/*")} == {"METADATA", "WHEEL"}


def test_installs_wheels_for_target(tmp_path: Path) -> None:
    arm = wheel(tmp_path, "cp313-cp313-manylinux2014_aarch64")
    assert (build(tmp_path / "made", arm, LAMBDA) / "python" / "tiny").is_dir()


@pytest.mark.skipif(sys.platform != "linux", reason="manylinux tags apply only on Linux")
def test_rejects_wheel_for_other_architecture(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    other = wheel(tmp_path, "cp313-cp313-manylinux2014_s390x")
    with pytest.raises(Exception, match="exit status 1"):
        install(tmp_path / "made", LAMBDA, "--no-index", str(other))
    assert "not a supported wheel" in capfd.readouterr().err


def test_source_bundle_excludes_development_files(tmp_path: Path) -> None:
    Sources(HERE).try_bundle(str(tmp_path / "made"))
    top = {path.name for path in (tmp_path / "made").iterdir()} - {"__pycache__"}
    assert {"driftwarden", "runtime", "scan_stack"} <= top
    assert not [name for name in top if name.endswith((".egg-info", ".txt"))]


ALONE = """
import json, sys
sys.path[:] = [path for path in sys.path if "site-packages" not in path] + json.loads(sys.argv[1])
before = set(sys.modules)
from botocore.session import get_session
from importlib import import_module
for name in json.loads(sys.argv[2]):
    import_module(name)
session = get_session()
session.set_credentials("a", "b")
for service in json.loads(sys.argv[3]):
    session.create_client(service)
files = [getattr(sys.modules[name], "__file__", None) or "" for name in set(sys.modules) - before]
elsewhere = [path for path in files if "site-packages" in path]
assert not elsewhere, elsewhere
"""


@pytest.fixture(scope="module")
def layer() -> Path:
    return dependencies(HERE) / "python"


def test_bundle_is_self_contained(layer: Path) -> None:
    handlers = [f"{path.parent.name}.handler" for path in sorted(FUNCTIONS.glob("*/handler.py"))]
    assert len(handlers) >= 5
    given = [[str(layer), str(FUNCTIONS)], handlers, sorted(services_in_use())]
    environment = {"AWS_DEFAULT_REGION": "us-east-1", "PATH": os.environ["PATH"]}
    subprocess.run(
        [sys.executable, "-I", "-c", ALONE, *map(json.dumps, given)], env=environment, check=True, timeout=300
    )


def test_local_layer_links_to_cached_bundle(layer: Path, tmp_path: Path) -> None:
    Dependencies(HERE).try_bundle(str(tmp_path))
    (packages,) = tmp_path.glob("python/lib/python*/site-packages")
    program = "import site, sys; site.addsitedir(sys.argv[1]); import botocore; print(botocore.__file__)"
    found = subprocess.check_output([sys.executable, "-I", "-c", program, str(packages)], text=True)
    assert Path(found).is_relative_to(layer)


def test_bundle_excludes_cli_dependencies(layer: Path) -> None:
    packages = {path.name for path in layer.iterdir()}
    assert not packages & {"click", "rich", "pygments", "typer"}


def test_bundle_includes_every_used_service() -> None:
    named = {
        call.args[0].value
        for path in FUNCTIONS.rglob("*.py")
        for call in ast.walk(ast.parse(path.read_text()))
        if isinstance(call, ast.Call)
        and isinstance(call.func, ast.Attribute)
        and call.func.attr in ("reader", "writer", "client")
        and call.args
        and isinstance(call.args[0], ast.Constant)
    } - {"identity", "read", "write"}
    assert {"s3", "sns", "sts"} <= named <= services_in_use()


@pytest.mark.parametrize("service", ["ec2", "s3", "sqs", "dynamodb", "apigateway"])
def test_trimming_preserves_service_model(layer: Path, service: str) -> None:
    data = str(layer / "botocore" / "data")
    trimmed = Loader(extra_search_paths=[data], include_default_search_paths=False)
    assert model(trimmed, service) == model(Loader(), service)


@pytest.mark.parametrize("region", ["eu-west-1", "cn-north-1", "us-gov-west-1"])
def test_trimming_preserves_endpoints(layer: Path, region: str) -> None:
    whole, trimmed = (
        json.loads((data / "endpoints.json").read_bytes())
        for data in (Path(botocore.__file__).parent / "data", layer / "botocore" / "data")
    )
    for service in services_in_use():
        host = Loader().load_service_model(service, "service-2")["metadata"]["endpointPrefix"]
        asked = [EndpointResolver(book).construct_endpoint(host, region) for book in (whole, trimmed)]
        assert asked[0] == asked[1], service


def model(loader: Loader, service: str) -> Any:
    return without_prose(loader.load_service_model(service, "service-2"))


def without_prose(value: Any) -> Any:
    if isinstance(value, dict):
        return {k: without_prose(v) for k, v in value.items() if k != "documentation" or isinstance(v, dict)}
    return [without_prose(item) for item in value] if isinstance(value, list) else value
