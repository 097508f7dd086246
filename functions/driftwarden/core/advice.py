"""Advice and command lines that several messages share.

A deploy compares the template with the previous one, not with AWS, and skips unchanged resources. Deploying
again therefore repairs nothing, and no message may suggest it.
"""

import re
import shlex
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from driftwarden.core.stacks import SourceKind, StackId

DEFAULT_DEPLOYMENT: Final = "Driftwarden"
PROPOSED_RULE_FILE: Final = "ignore.toml"
"""The local file that commands propose if there is no deployment. None loads it without `--ignore-file`."""

NAME_DEPLOYMENT: Final = (
    "To use a Driftwarden deployment, name it with --deployment, or its bucket with --control-bucket."
)
RESTORE_BY_HAND: Final = "restore the value manually in the AWS console or with the AWS CLI"
PASSED_OVER: Final = "taken for normal operation, so an edit that looks the same is not reported"
DEPLOY_CHANGE: Final = "change a property of this resource in the template, then deploy"
RESTORE_STATE: Final = "restore an earlier S3 version of state.json"
CHECK_DECLARATION: Final = "check how the stack declares and records the resource"
REPLACE_LEAKED_KEY: Final = (
    "An access key has leaked. Keep AWS's quarantine policy attached, deactivate the key, review its use in "
    "CloudTrail, and follow the AWS Support case"
)
REVIEW_ACCESS: Final = "Check in CloudTrail and the resource's logs what the access was used for"
DRIFT_AWARE_CHANGE_SET: Final = (
    "A change set with `--deployment-mode REVERT_DRIFT` may also recreate it, but acts on the whole stack: "
    "it overwrites accepted and ignored values, and can remove what other stacks attached. Review it first"
)
CONFIRM_EMAIL: Final = (
    "Paste the link of each confirmation email into the SNS console instead of clicking it, so that a mail "
    "scanner cannot unsubscribe the address. In the console, open Subscriptions, select the pending one, and "
    "choose Confirm subscription."
)
ADD_SUBSCRIBER: Final = (
    "Subscribe to the topic, or paste the link of the confirmation email into the SNS console."
)
_PLAIN_FIRST_WORD: Final = re.compile(r"^(?!cdkd)[a-z]+(?=[ ,']|$)")
REMOVE_AND_ADD: Final = "Remove it from the template or CDK app and deploy, then add it back and deploy"


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceAdvice:
    """The advice that depends on the tool that deploys a stack. Texts have no final punctuation.

    Attributes:
        options: CLI arguments that select the source.
        left_alone: Why a revert keeps the live values that the template omits.
        omitted_value: What such a value is called.
        recreate_by_path: A shorter way than `REMOVE_AND_ADD` to recreate the deleted resources of a top-level
            `{stack}`, given their construct `{paths}`.
        account_commands: The commands that need a role in the stack's own account.
        replace: What to do about a value that a revert cannot write.
        accept_prompt: Asks whether to accept `{values}`, such as `2 values`, of `{stack}`.
        accepted: Confirms that.
    """

    options: tuple[str, ...] = ()
    left_alone: str
    omitted_value: str
    recreate_by_path: str = ""
    account_commands: tuple[str, ...]
    replace: str
    accept_prompt: str
    accepted: str


SOURCE_ADVICE: Final = {
    SourceKind.CDKD: SourceAdvice(
        left_alone="this resource has no observed-capture baseline",
        omitted_value="AWS-authored value",  # cdkd documents this line.
        recreate_by_path="In the CDK app, run `cdkd orphan {paths}`, then `cdkd deploy {stack}`",
        account_commands=("drift", "accept", "ignore"),
        replace="change the property in the template and run `cdkd deploy --replace`, which may recreate the "
        "resource without its data, so back the data up first",
        accept_prompt="Accept {values} of {stack}, without changing its state",
        accepted="{stack}: {values} accepted. cdkd's state was not changed, so `cdkd drift` does not know "
        "the accepted values",
    ),
    SourceKind.CLOUDFORMATION: SourceAdvice(
        options=("--source", SourceKind.CLOUDFORMATION.value),
        left_alone="the template omits some live values",
        omitted_value="undeclared value",
        account_commands=("drift",),
        replace="change the property in the template and deploy, which may recreate the resource without "
        "its data, so back the data up first",
        accept_prompt="Accept {values} of {stack}, without changing its template",
        accepted="{stack}: {values} accepted. CloudFormation does not know the accepted values and may "
        "overwrite them. To put them into the template, use `driftwarden keep`",
    ),
}


def join_reasons(reasons: Iterable[str]) -> str:
    """Join lower-case reasons as sentences, so that the result can be embedded like a single reason.

    Each reason after the first gets a capital letter, unless it starts with a name such as `iam:GetPolicy`.
    The result has no final period. Empty reasons are skipped.
    """
    texts = [text.removesuffix(".") for text in reasons if text]
    later = (_PLAIN_FIRST_WORD.sub(lambda word: word[0].capitalize(), text) for text in texts[1:])
    return ". ".join([*texts[:1], *later])


def format_cli_command(deployment: str, *arguments: str) -> str:
    """Return a shell-quoted `driftwarden` command line that addresses a deployment."""
    words = ["driftwarden", *arguments]
    if deployment != DEFAULT_DEPLOYMENT:
        words += ["--deployment", deployment]
    return shlex.join(words)


def format_stack_command(deployment: str, verb: str, stack: StackId) -> str:
    """Return a `scan` or `explain` command that tells the stack from others of the same name."""
    location = []
    if stack.account:
        location += ["--account", stack.account]
    location += ["--stack-region", stack.region, "--source", stack.source.value]
    return format_cli_command(deployment, verb, stack.name, *location)


UNREAD_VALUES: Final = (
    "That needs the responder policy. If you have it, the stored values are missing, so run "
    "`driftwarden scan` and try again"
)
"""S3 denies a missing object like a forbidden one, so the cause is unknown."""
