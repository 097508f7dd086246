"""A user without a clone installs the wheel, deploys it from an empty folder, and approves a revert.

This downloads packages from PyPI and npm. DRIFTWARDEN_TEST_INSTALLER can be `pip` (the default), `pipx` or
`uv`, and DRIFTWARDEN_TEST_SOURCE a Git URL such as git+file://localhost/PATH@COMMIT, instead of the wheel.
"""

import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from scripts import dist
from scripts.demo import sandbox
from scripts.demo.sample_stack import SampleStack
from scripts.emulator.deployment import Deployment
from scripts.emulator.server import ACCOUNT, REGION, Emulator
from scripts.polling import poll
from tests.support.paths import ROOT

pytestmark = pytest.mark.release

# The emulator runs the functions with its own Python, which must match their bundle.
PYTHON = Path(sys.executable).resolve()


@pytest.fixture(scope="module")
def environment(tmp_path_factory):
    """The virtual environment into which the package was installed."""
    folder = tmp_path_factory.mktemp("installed")
    source = os.environ.get("DRIFTWARDEN_TEST_SOURCE") or dist.build(folder / "dist")[0].as_uri()
    requirement = f"driftwarden[deploy] @ {source}"
    installer = os.environ.get("DRIFTWARDEN_TEST_INSTALLER", "pip")
    if installer == "pip":
        python = dist.create_environment(str(folder))
        dist.run(python, "-m", "pip", "install", requirement, cwd=folder)
        return python.parents[1]
    tools = str(folder / "venvs")
    homes = {"UV_TOOL_DIR": tools, "PIPX_HOME": str(folder)}
    homes |= dict.fromkeys(("UV_TOOL_BIN_DIR", "PIPX_BIN_DIR", "PIPX_MAN_DIR"), str(folder / "bin"))
    command = {"uv": (dist.UV, "tool"), "pipx": ("pipx",)}[installer]
    dist.run(*command, "install", "--python", PYTHON, requirement, cwd=folder, **homes)
    return Path(tools, "driftwarden")


def run(program, *arguments, folder, variables, answers="", status=0):
    result = subprocess.run(
        [program, *arguments],
        cwd=folder,
        env={name: value for name, value in variables.items() if name != "PYTHONPATH"},
        input=answers,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    assert result.returncode == status, result.stdout
    assert not re.search(r"Traceback|\bmake (deploy|synth|destroy)", result.stdout), result.stdout
    return result.stdout


def list_files(folder):
    """Return each file's modification time. Python's own byte code does not count."""
    paths = (path for path in folder.rglob("*") if "__pycache__" not in path.parts and path.is_file())
    return {path: path.stat().st_mtime_ns for path in paths}


def test_from_an_empty_folder_to_an_approved_revert(environment, tmp_path):
    installed = list_files(environment)
    with Emulator() as emulator:
        variables = emulator.environment | {
            "DRIFTWARDEN_TARGET": "local",
            "CDK_DISABLE_CLI_TELEMETRY": "true",
        }

        def driftwarden(*arguments, **options):
            program = environment / "bin/driftwarden"
            return run(program, *arguments, folder=tmp_path, variables=variables, **options)

        inboxes = Deployment(emulator)
        inboxes.create_inboxes()
        stack = SampleStack("Shop", emulator.client)
        stack.create(ROOT / "docs/tutorial.yaml")
        queue = stack.get_physical_id("OrderQueue")

        inbox = f"arn:aws:sqs:{REGION}:{ACCOUNT}:on-call-inbox"
        assert "run: driftwarden deploy" in driftwarden(
            "init", "Shop", "--allow-reverts", "--subscribe", inbox
        )
        assert "administrator role" in driftwarden("deploy", answers="n\n", status=1)
        assert "This creates the deployment" in driftwarden("deploy", answers="y\n")
        assert "no drift detected" in driftwarden("scan")

        sandbox.raise_timeout(emulator, queue)
        assert "An alert was sent" in driftwarden("scan", status=1)
        alert = inboxes.wait_for_alerts({"Shop"})["Shop"]
        request = re.search(r"driftwarden (revert request [^\"]+)", json.dumps(alert.body))
        plan = re.search(r"revert show (\w+)", driftwarden(*shlex.split(request[1])))
        driftwarden("revert", "approve", plan[1])

        def is_reverted():
            response = emulator.client("sqs").get_queue_attributes(QueueUrl=queue, AttributeNames=["All"])
            return response["Attributes"]["VisibilityTimeout"] == "30"

        assert poll(is_reverted, 120)
        assert "Destroyed" in driftwarden("destroy", answers="y\n")
        assert emulator.client("lambda").list_functions()["Functions"] == []

    assert {path.name for path in tmp_path.iterdir()} == {"watched-stacks.toml", ".driftwarden"}
    assert list_files(environment) == installed


def test_templates_for_lambda_equal_those_of_the_clone(environment, tmp_path):
    """The templates have the bundles' hashes, so the bundles are equal too."""
    # Whether uv could download a Python to compile with must not differ between the two runs.
    variables = {
        **os.environ,
        "UV_PYTHON_DOWNLOADS": "never",
        "UV_PYTHON_INSTALL_DIR": str(tmp_path / "python"),
    }
    variables |= {"CDK_DISABLE_CLI_TELEMETRY": "true", "CDK_NOTICES": "false"}
    config = ROOT / "infra/examples/all-settings.toml"
    templates = []
    for name, programs in (("package", environment / "bin"), ("clone", Path(sys.executable).parent)):
        options = (f"--config={config}", f"--output={name}")
        run(programs / "driftwarden", "synth", *options, folder=tmp_path, variables=variables)
        templates.append({path.name: path.read_text() for path in (tmp_path / name).rglob("*.template.json")})
    assert "arm64" in templates[0]["Driftwarden.template.json"]
    assert templates[0] == templates[1]


def test_read_only_home_folder_needs_only_another_cache(environment, tmp_path):
    home = tmp_path / "home"
    home.touch()  # Permissions would not stop root.
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("XDG_", "DRIFT"))}
    variables |= {"HOME": str(home), "CDK_DISABLE_CLI_TELEMETRY": "true", "CDK_NOTICES": "false"}
    # pip runs last, so its failure shows that npm and the CDK work, and saves building the layer.
    variables |= {"PIP_NO_INDEX": "1", "DRIFTWARDEN_TARGET": "local"}
    command = (environment / "bin/driftwarden", "synth", f"--config={ROOT}/infra/watched-stacks.example.toml")
    assert "Set DRIFTWARDEN_CACHE_DIR" in run(*command, folder=tmp_path, variables=variables, status=1)
    variables["DRIFTWARDEN_CACHE_DIR"] = str(tmp_path / "cache")
    assert "pip could not download" in run(*command, folder=tmp_path, variables=variables, status=1)
