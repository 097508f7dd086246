"""`make emulator` and `make emulator-drift`: a local AWS account with sample stacks."""

from __future__ import annotations

import json
import shlex
import signal
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

from botocore.exceptions import BotoCoreError, ClientError

from scripts.emulator.edits import EDITS
from scripts.emulator.sample_stacks import STATE_BUCKET, SampleStacks
from scripts.emulator.server import ACCOUNT, REGION, ROOT, Emulator
from scripts.sample_stack import EDITED_VALUES, SampleStack
from scripts.walkthrough import format_message

ENVIRONMENT_FILE: Final = ROOT / ".build" / "emulator.env"
INBOX: Final = "on-call-inbox"
CLOUDFORMATION_STACK: Final = "Jobs"


def serve() -> None:
    """Run the emulator until interrupted, and print the alerts that reach its inbox."""
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with Emulator() as emulator:
        try:
            stacks = SampleStacks(emulator)
            stacks.build()
            SampleStack(CLOUDFORMATION_STACK, emulator.client).create()
            inbox = emulator.create_inbox(INBOX)
            ENVIRONMENT_FILE.write_text(format_environment(emulator))
            print(f"The emulator is running at {emulator.endpoint}.")
            print(f"Stacks: {CLOUDFORMATION_STACK} (CloudFormation); {', '.join(stacks.stacks)} (cdkd)")
            print(f"In a second terminal, run: . {ENVIRONMENT_FILE.relative_to(ROOT)}")
            print("Alerts appear here. Press Ctrl-C to stop.", flush=True)
            with suppress(KeyboardInterrupt):
                while True:
                    print_alerts(emulator, inbox)
        finally:
            ENVIRONMENT_FILE.unlink(missing_ok=True)
            # Denials are expected when a user experiments with the configuration.
            emulator.take_denials()


def format_environment(emulator: Emulator) -> str:
    """Return a shell script that points the CLI and `make` at the emulator."""
    variables = {
        **{name: value for name, value in emulator.environment.items() if name.startswith("AWS_")},
        "CDK_DISABLE_CLI_TELEMETRY": "true",
        "DRIFTWARDEN_TARGET": "local",
        "INBOX": f"arn:aws:sqs:{REGION}:{ACCOUNT}:{INBOX}",
    }
    lines = [
        "unset $(env | cut -d= -f1 | grep -E '^(AWS|CDKD|DRIFTWARDEN)_') AWS_PROFILE",
        *(f"export {name}={shlex.quote(value)}" for name, value in variables.items()),
        f'export PATH={shlex.quote(str(Path(sys.executable).parent))}:"$PATH"',
    ]
    return "\n".join(lines) + "\n"


def print_alerts(emulator: Emulator, inbox: str) -> None:
    sqs = emulator.client("sqs")
    for message in sqs.receive_message(QueueUrl=inbox, WaitTimeSeconds=10).get("Messages", []):
        sqs.delete_message(QueueUrl=inbox, ReceiptHandle=message["ReceiptHandle"])
        envelope = json.loads(message["Body"])
        text = envelope["Message"]
        # Other messages, such as alarms, are printed as they are.
        with suppress(KeyError, ValueError):
            text = format_message(json.loads(text))
        print(f"\n=== {envelope.get('Subject', '')}\n{text}", flush=True)


def create_drift() -> None:
    """Edit the sample resources of the running emulator."""
    if not ENVIRONMENT_FILE.exists():
        sys.exit("The emulator is not running. Start it with `make emulator`.")
    # Never started: it only creates clients for the endpoint of the running one.
    emulator = Emulator()
    emulator.endpoint = ENVIRONMENT_FILE.read_text().partition("AWS_ENDPOINT_URL=")[2].split()[0]
    try:
        SampleStack(CLOUDFORMATION_STACK, emulator.client).edit()
        for path, value in EDITED_VALUES.items():
            print(f"{CLOUDFORMATION_STACK}: set {path} to {value}")
        for edit in EDITS:
            stored = emulator.client("s3").get_object(
                Bucket=STATE_BUCKET, Key=f"cdkd/{edit.stack}/{REGION}/state.json"
            )
            edit.apply(emulator, json.load(stored["Body"])["resources"][edit.logical_id]["physicalId"])
            print(f"{edit.stack}/{edit.logical_id}: {edit.description}")
    except (BotoCoreError, ClientError) as error:
        sys.exit(f"{error}\nThe edits can be made once. Restart `make emulator` to begin again.")
    finally:
        emulator.stop()


if __name__ == "__main__":
    {"serve": serve, "drift": create_drift}[sys.argv[1]]()
