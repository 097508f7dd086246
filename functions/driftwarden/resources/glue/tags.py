"""Calls that read the tags of Glue resources."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from driftwarden.resources.contexts import Reading
from driftwarden.resources.spec import Call

GONE: Final = ("EntityNotFoundException",)


def name_of(reading: Reading) -> Any:
    """Return the name in the Glue response, or else the physical id."""
    return reading.get("main.Name", reading.id)


def _arn(kind: str) -> Callable[[Reading], str]:
    """Build ARNs from the caller's partition and account, since Glue does not return them."""

    def make(reading: Reading) -> str:
        caller = reading.get("caller.Arn", "")
        partition = caller.split(":")[1] if caller.startswith("arn:") else "aws"
        account = reading.get("caller.Account", "")
        return f"arn:{partition}:glue:{reading.region}:{account}:{kind}/{name_of(reading)}"

    return make


def tagged(kind: str, when: Callable[[Reading], bool] | None = None) -> tuple[Call, Call]:
    """Build the calls that read tags into `tags`. `kind` is the ARN resource type, such as `job`."""
    return (
        Call("GetCallerIdentity", service="sts", into="caller", when=when),
        Call("GetTags", {"ResourceArn": _arn(kind)}, at="Tags", into="tags", absent=GONE, when=when),
    )
