"""Stack settings that are delivered in a Lambda layer because they exceed the environment limit."""

import os
from importlib import resources

from driftwarden.resources.spec.partition import get_partition


def read_settings_layer() -> str:
    """Return the layer's JSON document, or `{}` if the function has no settings layer."""
    try:
        text = resources.files("driftwarden_settings").joinpath("stacks.json").read_text(encoding="utf-8")
    except ModuleNotFoundError:
        return "{}"
    # CloudFormation does not resolve pseudo parameters in a file.
    region = os.environ.get("AWS_REGION", "")
    account = os.environ.get("REPORTS_BUCKET_OWNER", "")
    for name, value in {"Partition": get_partition(region), "Region": region, "AccountId": account}.items():
        text = text.replace(f"${{AWS::{name}}}", value)
    return text
