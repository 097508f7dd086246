"""`make emulator` and its helpers: the local AWS account of `docs/tutorial.md`."""

import json
import shlex
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError

from driftwarden.core.errors import DriftwardenError
from scripts.demo.sample_stack import SampleStack
from scripts.demo.walkthrough import format_message
from scripts.emulator.event_history import ALICE, BOB
from scripts.emulator.server import ACCOUNT, REGION, ROOT, Emulator

ENVIRONMENT_FILE: Final = Path(".build", "emulator.env")
"""Relative to the repository, as is the template."""
TEMPLATE: Final = Path("tutorial", "template.yaml")
STACK: Final = "Webshop"
INBOX: Final = "on-call-inbox"
DENIAL_PREFIX: Final = "IAM denied"


def serve() -> None:
    """Run the emulator until interrupted. Print the messages that reach its inbox, and denied requests."""
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with Emulator() as emulator, suppress(KeyboardInterrupt):
        try:
            inbox = emulator.create_inbox(INBOX)
            (ROOT / ENVIRONMENT_FILE).write_text(format_environment(emulator))
            print(f"The emulator is running at {emulator.endpoint}.")
            print(f"In a second terminal, run: . {ENVIRONMENT_FILE}")
            print("Alerts appear here. Press Ctrl-C to stop.", flush=True)
            while True:
                print_messages(emulator, inbox)
                print_denials(emulator)
        finally:
            (ROOT / ENVIRONMENT_FILE).unlink(missing_ok=True)
            print_denials(emulator)


def format_environment(emulator: Emulator) -> str:
    """Return a shell script that points the CLI and `make` at the emulator."""
    variables = {
        **{name: value for name, value in emulator.environment.items() if name.startswith("AWS_")},
        "CDK_DISABLE_CLI_TELEMETRY": "true",
        "DRIFTWARDEN_CACHE_DIR": str(emulator.folder / "cache"),
        "DRIFTWARDEN_TARGET": "local",
        "INBOX": f"arn:aws:sqs:{REGION}:{ACCOUNT}:{INBOX}",
    }
    lines = [
        "unset $(env | cut -d= -f1 | grep -E '^(AWS|CDKD|DRIFTWARDEN)_') AWS_PROFILE",
        *(f"export {name}={shlex.quote(value)}" for name, value in variables.items()),
        f'export PATH={shlex.quote(str(Path(sys.executable).parent))}:"$PATH"',
    ]
    return "\n".join(lines) + "\n"


def print_messages(emulator: Emulator, inbox: str) -> None:
    sqs = emulator.client("sqs")
    for message in sqs.receive_message(QueueUrl=inbox, WaitTimeSeconds=10).get("Messages", []):
        sqs.delete_message(QueueUrl=inbox, ReceiptHandle=message["ReceiptHandle"])
        envelope = json.loads(message["Body"])
        text = envelope["Message"]
        # Other messages, such as alarms, are printed as they are.
        with suppress(KeyError, ValueError):
            text = format_message(json.loads(text))
        print(f"\n{'=' * 80}\nSubject: {envelope.get('Subject', '')}\n\n{text}", flush=True)


def print_denials(emulator: Emulator) -> None:
    for denial in emulator.take_denials():
        print(f"\n{DENIAL_PREFIX} {denial.action} on {denial.resource} to {denial.principal}", flush=True)


@contextmanager
def connect(root: Path = ROOT) -> Iterator[Emulator]:
    """Yield a view of the emulator that `make emulator` started in a clone. It stays running afterwards."""
    if not (root / ENVIRONMENT_FILE).exists():
        raise DriftwardenError("The emulator is not running. Start it with `make emulator`.")
    emulator = Emulator()
    emulator.endpoint = (root / ENVIRONMENT_FILE).read_text().partition("AWS_ENDPOINT_URL=")[2].split()[0]
    try:
        yield emulator
    finally:
        emulator.stop()


def deploy_stack() -> None:
    """Create or update the tutorial's stack."""
    if not (ROOT / TEMPLATE).exists():
        raise DriftwardenError(f"{TEMPLATE} does not exist. Copy it from docs/tutorial.yaml.")
    with connect() as emulator:
        print(f"aws cloudformation deploy --stack-name {STACK} --template-file {TEMPLATE}", flush=True)
        stack = SampleStack(STACK, emulator.client)
        pages = emulator.client("cloudformation").get_paginator("describe_stacks").paginate()
        if STACK in pages.search("Stacks[].StackName"):
            stack.update(ROOT / TEMPLATE)
        else:
            stack.create(ROOT / TEMPLATE)
        print(f"Stack {STACK} is deployed.")


def open_ssh(emulator: Emulator, group: str) -> None:
    """Let Alice open port 22 of a security group to the internet."""
    rule = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "IpRanges": [{"CidrIp": "0.0.0.0/0"}]}
    ec2 = emulator.for_author(ALICE).client("ec2")
    ec2.authorize_security_group_ingress(GroupId=group, IpPermissions=[rule])


def raise_timeout(emulator: Emulator, queue: str) -> None:
    """Let Bob set a queue's visibility timeout to 300 seconds."""
    sqs = emulator.for_author(BOB).client("sqs")
    sqs.set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "300"})


def edit_stack() -> None:
    """Open port 22 and raise the queue's timeout, outside CloudFormation and as two different people."""
    with connect() as emulator:
        stack = SampleStack(STACK, emulator.client)
        group = stack.get_physical_id("WebGroup")
        queue = stack.get_physical_id("OrderQueue")
        print(
            f"aws ec2 authorize-security-group-ingress --group-id {group} "
            "--protocol tcp --port 22 --cidr 0.0.0.0/0"
        )
        open_ssh(emulator, group)
        print(f"aws sqs set-queue-attributes --queue-url {queue} --attributes VisibilityTimeout=300")
        raise_timeout(emulator, queue)
        print(f"Recorded in the emulator's CloudTrail as edits by {ALICE} and {BOB}.")


if __name__ == "__main__":
    try:
        commands = {"serve": serve, "deploy": deploy_stack, "edit": edit_stack}
        commands[sys.argv[1]]()
    except (BotoCoreError, ClientError, DriftwardenError) as error:
        sys.exit(str(error))
