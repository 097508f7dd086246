"""Deploy a cloud assembly to the emulator without the CDK CLI, which is slow to start."""

import json
import shutil
from pathlib import Path
from typing import Final

from scripts.emulator.server import ACCOUNT, REGION, Emulator

_BUCKET: Final = f"cdk-hnb659fds-assets-{ACCOUNT}-{REGION}"
_VERSION: Final = {"Name": "/cdk-bootstrap/hnb659fds/version", "Value": "30", "Type": "String"}


def pack(assembly: Path) -> None:
    """Zip the assets, once for all accounts."""
    for folder in list(assembly.glob("asset.*")):
        shutil.make_archive(str(folder), "zip", folder)


def install(assembly: Path, emulator: Emulator) -> None:
    """Upload the assets, and create one stack after the other."""
    s3 = emulator.client("s3")
    s3.create_bucket(Bucket=_BUCKET)
    emulator.client("ssm").put_parameter(**_VERSION, Overwrite=True)
    for packed in assembly.glob("asset.*.zip"):
        s3.put_object(Bucket=_BUCKET, Key=packed.name.removeprefix("asset."), Body=packed.read_bytes())
    artifacts = json.loads((assembly / "manifest.json").read_text())["artifacts"]
    for name, artifact in artifacts.items():
        if artifact["type"] == "aws:cloudformation:stack":
            create_stack(emulator, name, assembly / artifact["properties"]["templateFile"], _BUCKET)


def create_stack(emulator: Emulator, name: str, template: Path, bucket: str, **parameters: str) -> None:
    """Upload a template to a bucket, create its stack and wait until it is complete."""
    emulator.client("s3").put_object(Bucket=bucket, Key=template.name, Body=template.read_bytes())
    cloudformation = emulator.client("cloudformation")
    cloudformation.create_stack(
        StackName=name,
        TemplateURL=f"{emulator.endpoint}/{bucket}/{template.name}",
        Parameters=[{"ParameterKey": key, "ParameterValue": value} for key, value in parameters.items()],
        Capabilities=["CAPABILITY_NAMED_IAM"],
    )
    cloudformation.get_waiter("stack_create_complete").wait(
        StackName=name, WaiterConfig={"Delay": 1, "MaxAttempts": 120}
    )
