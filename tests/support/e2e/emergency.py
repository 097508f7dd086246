"""Follow `docs/guides/emergency.md` on the emulator, with Bash and the AWS CLI."""

import io
import json
import os
import subprocess
import zipfile
from typing import Final

from scripts.emulator.server import Emulator
from tests.support.docs.guides import read_blocks
from tests.support.e2e.gate import GateDriver
from tests.support.paths import ROOT

PAGE: Final = "docs/guides/emergency.md"
OTHER_DEPLOYMENT: Final = "Driftwarden-fleets-a"
"""Its name starts like those of the emulator's deployment and of its fleets' state machines."""
_FUNCTIONS_PER_PAGE: Final = 50


def follow_section(emulator: Emulator, heading: str, deployment: str = "Driftwarden") -> str:
    """Paste the page's definitions and the commands of a section into a shell, and return what they print."""
    (definitions,) = read_blocks(PAGE, "Prepare the shell")
    definitions = definitions.replace("name=Driftwarden\n", f"name={deployment}\n")
    script = "".join([definitions, *read_blocks(PAGE, heading)])
    environment = emulator.environment
    environment["PATH"] = os.pathsep.join([str(ROOT / ".emulator/bin"), environment["PATH"]])
    # The user's own settings of the AWS CLI must not apply.
    environment["AWS_CONFIG_FILE"] = os.devnull
    result = subprocess.run(
        ["bash", "-c", script], env=environment, capture_output=True, text=True, check=False
    )
    assert (result.returncode, result.stderr) == (0, ""), result
    return result.stdout


def create_other_deployment(emulator: Emulator) -> str:
    """Create what the page must leave alone, and return the ARN of an execution that keeps running.

    The functions have Driftwarden's descriptions. There are enough to put some of ours on a second page.
    """
    services = {"Service": ["lambda.amazonaws.com", "states.amazonaws.com"]}
    statement = {"Effect": "Allow", "Principal": services, "Action": "sts:AssumeRole"}
    trust = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
    role = emulator.client("iam").create_role(RoleName="other", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    with zipfile.ZipFile(archive := io.BytesIO(), "w") as files:
        files.writestr("index.py", "")
    functions = emulator.client("lambda")
    settings = {"Runtime": "python3.13", "Role": role, "Handler": "index.handler"}
    for number in range(_FUNCTIONS_PER_PAGE):
        functions.create_function(
            FunctionName=f"App{number}", Code={"ZipFile": archive.getvalue()}, **settings
        )
    for name, description in (("Executor", "executes approved reverts"), ("Scanner", "scans Shop")):
        functions.create_function(
            FunctionName=f"{OTHER_DEPLOYMENT}-{name}",
            Description=f"Driftwarden: {description}",
            Environment={"Variables": {"DEPLOYMENT": OTHER_DEPLOYMENT}},
            Code={"ZipFile": archive.getvalue()},
            **settings,
        )

    states = emulator.client("stepfunctions")
    definition = {"StartAt": "Wait", "States": {"Wait": {"Type": "Wait", "Seconds": 3600, "End": True}}}
    machine = states.create_state_machine(
        name=f"{OTHER_DEPLOYMENT}-run", definition=json.dumps(definition), roleArn=role
    )
    return str(states.start_execution(stateMachineArn=machine["stateMachineArn"])["executionArn"])


def list_throttled(emulator: Emulator) -> list[str]:
    """Return the names of the functions whose reserved concurrency is 0."""
    client = emulator.client("lambda")
    names = client.get_paginator("list_functions").paginate().search("Functions[].FunctionName")
    return sorted(
        name
        for name in names
        if client.get_function_concurrency(FunctionName=name).get("ReservedConcurrentExecutions") == 0
    )


def assert_doctor_fails(gate: GateDriver, function: str) -> None:
    """Check that `doctor` names a throttled function, and the page that says how to undo that."""
    result = gate.run_cli("doctor")
    (line,) = (line for line in result.out.splitlines() if line.startswith("FAIL  concurrency"))
    title = (ROOT / PAGE).read_text().partition("\n")[0].removeprefix("# ")
    assert (result.status, function in line, title in line) == (1, True, True), result.output
