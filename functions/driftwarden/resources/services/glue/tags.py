"""Calls that read the tags of Glue resources."""

from collections.abc import Callable
from typing import Any, Final

from driftwarden.core.arns import find_arn
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_tags_call

NOT_FOUND: Final = ("EntityNotFoundException",)


def get_name(context: ResourceRead) -> Any:
    """Return the name in the Glue response, or else the physical id."""
    return context.get("main.Name", context.id)


def _make_arn_builder(kind: str) -> Callable[[ResourceRead], str]:
    """Build ARNs from the caller's partition and account, since Glue does not return them."""

    def make(context: ResourceRead) -> str:
        caller = find_arn(context.get("caller.Arn"))
        partition = caller.partition if caller else "aws"
        account = context.get("caller.Account", "")
        return f"arn:{partition}:glue:{context.region}:{account}:{kind}/{get_name(context)}"

    return make


def build_tag_calls(kind: str, when: Callable[[ResourceRead], bool] | None = None) -> tuple[Call, Call]:
    """Build the calls that read tags into `tags`. `kind` is the ARN resource type, such as `job`."""
    return (
        Call("GetCallerIdentity", service="sts", result_key="caller", when=when),
        build_tags_call("GetTags", {"ResourceArn": _make_arn_builder(kind)}, "Tags", NOT_FOUND, when=when),
    )
