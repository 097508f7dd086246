"""Lambda bundles are complete, reproducible and built for the target architecture."""

import ast
import hashlib
import json
import os
import re
import subprocess
import sys
import time
import zipfile
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import botocore
import pytest
from botocore.loaders import Loader
from botocore.regions import EndpointResolver
from botocore.session import Session

from driftwarden_cdk.assets import bundling
from driftwarden_cdk.assets.bundling import (
    LAMBDA_TARGET,
    LOCAL_TARGET,
    BuildTarget,
    DependencyBundler,
    SourceBundler,
    build_dependency_layer,
    finalize_bundle,
    install_wheels,
)
from driftwarden_cdk.assets.trimming import list_required_services
from driftwarden_cdk.locations import FUNCTIONS_DIR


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


def write_wheel(folder: Path, tag: str) -> Path:
    path = folder / f"tiny-1.0-{tag}.whl"
    with zipfile.ZipFile(path, "w") as archive:
        for name, text in WHEEL.items():
            archive.writestr(name, text.replace("{tag}", tag))
    return path


def hash_directory(folder: Path) -> str:
    """Hash the names, modes, timestamps and contents under a directory."""
    hasher = hashlib.sha256()
    for path in sorted(folder.rglob("*")):
        content = path.read_bytes() if path.is_file() else b""
        stat = path.stat()
        hasher.update(repr((path.relative_to(folder), stat.st_mode, int(stat.st_mtime), content)).encode())
    return hasher.hexdigest()


def build(folder: Path, source: Path, target: BuildTarget) -> Path:
    install_wheels(folder / "python", target, "--no-index", str(source))
    finalize_bundle(folder, target, runtime_path="/opt")
    return folder


@pytest.fixture(scope="module")
def bundle(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A bundle for this machine."""
    folder = tmp_path_factory.mktemp("bundle")
    return build(folder / "made", write_wheel(folder, "py3-none-any"), LOCAL_TARGET)


@pytest.mark.release
def test_bundle_is_reproducible(bundle: Path, tmp_path: Path) -> None:
    later = write_wheel(tmp_path, "py3-none-any")
    os.utime(later, (time.time() + 60, time.time() + 60))
    assert hash_directory(bundle) == hash_directory(build(tmp_path / "again", later, LOCAL_TARGET))


def test_bytecode_uses_unchecked_hashes(bundle: Path) -> None:
    compiled = sorted(bundle.rglob("*.pyc"))
    assert {path.name.split(".")[0] for path in compiled} == {"__init__", "inner"}
    # PEP 552: bit 0 says hash-based, bit 1 says that the hash is checked.
    assert {path.read_bytes()[4:8] for path in compiled} == {b"\1\0\0\0"}
    assert not any(str(bundle).encode() in path.read_bytes() for path in compiled)


def test_missing_interpreter_is_reported_once(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for _ in range(2):
        finalize_bundle(tmp_path, BuildTarget(version="3.98", architecture="arm64"), runtime_path="/opt")
    assert capsys.readouterr().err.count("No Python 3.98") == 1


def test_missing_interpreter_is_installed_in_the_clone_with_the_users_settings(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    uv, log = tmp_path / "uv", tmp_path / "log"
    uv.write_text(
        f'#!/bin/sh\necho "$3 $UV_PYTHON_DOWNLOADS $UV_PYTHON_INSTALL_DIR" >> "{log}"\n'
        f'echo "{sys.executable}"\n'
    )
    uv.chmod(0o700)
    monkeypatch.setattr(bundling, "sys", Mock(executable=str(tmp_path / "python")))
    monkeypatch.delenv("UV_PYTHON_INSTALL_DIR", raising=False)

    assert bundling.find_interpreter(BuildTarget(version="3.96", architecture="arm64")) == sys.executable
    assert log.read_text().startswith(f"install never {FUNCTIONS_DIR.parent}/")


def test_installer_metadata_is_removed(bundle: Path) -> None:
    assert {path.name for path in bundle.glob("python/*.dist-info/*")} == {"METADATA", "WHEEL"}


def test_installs_wheels_for_target(tmp_path: Path) -> None:
    arm = write_wheel(tmp_path, "cp314-cp314-manylinux2014_aarch64")
    assert (build(tmp_path / "made", arm, LAMBDA_TARGET) / "python" / "tiny").is_dir()


@pytest.mark.skipif(sys.platform != "linux", reason="manylinux tags apply only on Linux")
def test_rejects_wheel_for_other_architecture(tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    other = write_wheel(tmp_path, "cp314-cp314-manylinux2014_s390x")
    with pytest.raises(Exception, match="exit status 1"):
        install_wheels(tmp_path / "made", LAMBDA_TARGET, "--no-index", str(other))
    assert "not a supported wheel" in capfd.readouterr().err


@pytest.mark.release
def test_source_bundle_excludes_development_files(tmp_path: Path) -> None:
    SourceBundler(LOCAL_TARGET).try_bundle(str(tmp_path / "made"))
    top = {path.name for path in (tmp_path / "made").iterdir()} - {"__pycache__"}
    assert {"driftwarden", "runtime", "scan_stack"} <= top
    assert not [name for name in top if name.endswith((".egg-info", ".txt"))]


ISOLATED_IMPORT_SCRIPT = """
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
    return build_dependency_layer(LOCAL_TARGET) / "python"


def test_bundle_is_self_contained(layer: Path) -> None:
    handlers = [f"{path.parent.name}.handler" for path in sorted(FUNCTIONS_DIR.glob("*/handler.py"))]
    assert len(handlers) >= 5
    arguments = [[str(layer), str(FUNCTIONS_DIR)], handlers, sorted(list_required_services())]
    environment = {"AWS_DEFAULT_REGION": "us-east-1", "PATH": os.environ["PATH"]}
    subprocess.run(
        [sys.executable, "-I", "-c", ISOLATED_IMPORT_SCRIPT, *map(json.dumps, arguments)],
        env=environment,
        check=True,
        timeout=300,
    )


def test_local_layer_links_to_cached_bundle(layer: Path, tmp_path: Path) -> None:
    DependencyBundler(LOCAL_TARGET).try_bundle(str(tmp_path))
    (packages,) = tmp_path.glob("python/lib/python*/site-packages")
    program = "import site, sys; site.addsitedir(sys.argv[1]); import botocore; print(botocore.__file__)"
    actual = subprocess.check_output([sys.executable, "-I", "-c", program, str(packages)], text=True)
    assert Path(actual).is_relative_to(layer)


def test_bundle_excludes_cli_dependencies(layer: Path) -> None:
    packages = {path.name for path in layer.iterdir()}
    assert not packages & {"click", "rich", "pygments", "typer", "flask", "waitress", "werkzeug"}


def list_named_services() -> set[str]:
    """Return each service whose name is passed to a call that can create a client."""
    names = {
        argument.value
        for path in FUNCTIONS_DIR.rglob("*.py")
        for call in ast.walk(ast.parse(path.read_text()))
        if isinstance(call, ast.Call)
        for argument in (
            *(call.args if re.search("client|paginat|request", getattr(call.func, "attr", "")) else ()),
            *(keyword.value for keyword in call.keywords if keyword.arg == "service"),
        )
        if isinstance(argument, ast.Constant) and isinstance(argument.value, str)
    }
    return names & set(Loader().list_available_services("service-2"))


def test_every_client_can_be_created_from_the_bundle(layer: Path) -> None:
    services = list_named_services()
    assert {"organizations", "s3", "sts"} <= services
    session = Session()
    session.set_credentials("key", "secret")
    data = str(layer / "botocore" / "data")
    session.register_component(
        "data_loader", Loader(extra_search_paths=[data], include_default_search_paths=False)
    )
    for service in sorted(services | list_required_services()):
        assert session.create_client(service, region_name="us-east-1").meta.endpoint_url


@pytest.mark.parametrize("service", ["ec2", "s3", "sqs", "dynamodb", "apigateway"])
def test_trimming_preserves_service_model(layer: Path, service: str) -> None:
    data = str(layer / "botocore" / "data")
    trimmed = Loader(extra_search_paths=[data], include_default_search_paths=False)
    assert load_model(trimmed, service) == load_model(Loader(), service)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("region", ["eu-west-1", "cn-north-1", "us-gov-west-1"])
def test_trimming_preserves_endpoints(layer: Path, region: str) -> None:
    original, trimmed = (
        json.loads((data / "endpoints.json").read_bytes())
        for data in (Path(botocore.__file__).parent / "data", layer / "botocore" / "data")
    )
    for service in list_required_services():
        host = Loader().load_service_model(service, "service-2")["metadata"]["endpointPrefix"]
        endpoints = [
            EndpointResolver(endpoint_data).construct_endpoint(host, region)
            for endpoint_data in (original, trimmed)
        ]
        assert endpoints[0] == endpoints[1], service


def load_model(loader: Loader, service: str) -> Any:
    return strip_documentation(loader.load_service_model(service, "service-2"))


def strip_documentation(value: Any) -> Any:
    if isinstance(value, dict):
        return {
            k: strip_documentation(v) for k, v in value.items() if k != "documentation" or isinstance(v, dict)
        }
    return [strip_documentation(item) for item in value] if isinstance(value, list) else value


def test_missing_wheel_for_the_emulator_says_how_to_use_another_python(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr("driftwarden_cdk.cache.CACHE_DIR", tmp_path)
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    with pytest.raises(SystemExit, match=r"make PYTHON=python3\.14"):
        bundling.main()
