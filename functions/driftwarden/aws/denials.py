"""Turn an access denial into the change to the deployment that fixes it."""

import json
import re
from collections.abc import Callable, Iterable
from typing import Final, TypeAlias

from driftwarden.aws.data_actions import is_data_action
from driftwarden.core.deployment_settings import (
    advise_adding_type,
    advise_additions,
    is_deployed,
    is_role_narrowed,
    join_advice,
)

READ_ACTION_PATTERN: Final = (
    r"[a-z0-9-]+:(?:GET|(?:Admin|Batch)?(?:Describe|Get|List|Lookup|Search|View)[A-Za-z0-9]*)"
    "|s3express:CreateSession"
)
"""The actions that `extra_read_actions` accepts."""

WriteAdvisor: TypeAlias = Callable[[str, str], str]
"""Given the IAM action of a denied request and AWS's message, returns a sentence without a period."""

_UNNAMED: Final = "AWS did not name the missing permission"

# Message formats: IAM User Guide, "Troubleshoot access denied error messages".
_ACTION: Final = re.compile(r"not authorized to perform:? ([A-Za-z0-9-]+):(\w+)")
_RESOURCE: Final = re.compile(r'on resource:? "?(arn:[^\s",]*[^\s",.])')
_OTHER_POLICY: Final = re.compile(
    r"(?:explicit deny in an?|because no) (service control policy|resource control policy"
    r"|resource-based policy|permissions boundary|VPC endpoint policy)"
)
_BLAMED_POLICY: Final = re.compile(r"(?:explicit deny in an?|because no) ([\w -]{1,30}? (?:policy|boundary))")
_CALLER_POLICIES: Final = {
    "service control policy": "a service control policy",
    "identity-based policy": "an identity-based policy",
    "permissions boundary": "a permissions boundary",
}
_NOT_GRANTED: Final = "because no identity-based policy allows"
_OWN_DENY: Final = "explicit deny in an identity-based policy"
_OWN_DENY_ADVICE: Final = "A Deny statement in the caller's own policies applies, which no grant overrides"
# For example "because public policies are prevented by the BlockPublicPolicy setting" (S3 User Guide).
_PUBLIC_ACCESS_BLOCK: Final = re.compile(r"\bBlockPublic(?:Policy|Acls)\b")


def find_denied_action(message: str) -> str:
    """Return the IAM action that an AWS error message names as denied, or an empty string."""
    match = _ACTION.search(message)
    if not match:
        return ""
    service, name = match.groups()
    # IAM ignores case, but settings take the usual spelling.
    return f"{service.lower()}:{name[0].upper()}{name[1:]}"


def find_denied_resource(message: str) -> str:
    """Return the ARN that an AWS error message names as denied, or an empty string."""
    match = _RESOURCE.search(message)
    if not match:
        return ""
    return match[1]


def find_caller_policy(message: str) -> str:
    """Return the caller's policy that an AWS error message blames, as in `a permissions boundary`, or "".

    A resource's name can imitate AWS's words, so a message that also blames any other policy gives "".
    """
    blamed = _BLAMED_POLICY.findall(message)
    if blamed and all(policy in _CALLER_POLICIES for policy in blamed):
        return _CALLER_POLICIES[blamed[-1]]
    return ""


def format_config_advice(name: str, values: Iterable[str]) -> str:
    """Advise adding values to a list setting of the scanners. Returns a lower-case clause.

    The CLI names the setting too, because `--role-arn` may have given it a scanner's reader role.
    """
    listed = list(values)
    if is_deployed():
        return advise_additions({name: listed})
    return (
        f"if the caller is a role of the Driftwarden deployment, add `{name} = {json.dumps(listed)}` to its "
        "configuration, and keep any existing entries"
    )


def format_key_advice(key_arn: str) -> str:
    """Advise allowing decryption with a customer managed key. `key_arn` may be empty."""
    return format_config_advice("secret_kms_key_arns", [key_arn or "<key ARN>"])


def describe_other_policy(message: str) -> str:
    """Explain an access denial that a policy outside the role caused, such as a service control policy.

    Returns:
        A sentence without a period, or "" if AWS's error `message` names no such policy.
    """
    match = _OTHER_POLICY.search(message)
    if not match:
        return ""
    return f"No Driftwarden setting overrides the {match[1]}: change that policy"


def advise_on_unlisted_type(resource_type: str, actions: Iterable[str], message: str) -> str:
    """Advise adding a type to `resource_types`, if that may be why a narrowed role was denied a read.

    The role has the `actions` of every listed type. So if it lacks one of them, the type is not listed.

    Args:
        resource_type: The type of the resource that was read.
        actions: The IAM actions that the call is known to need.
        message: AWS's error message.

    Returns:
        Advice without a final period, or "" if the role is not narrowed or the denial has another cause.
    """
    if not is_role_narrowed() or describe_other_policy(message) or _OWN_DENY in message:
        return ""
    granted = {action.lower() for action in actions if not is_data_action(action)}
    denied = find_denied_action(message).lower()
    if not granted or (denied and denied not in granted):
        return ""
    advice = advise_adding_type(resource_type)
    if _NOT_GRANTED in message:
        return f"To scan this type, {advice}"
    return f"Unless it is listed already, {advice}. Otherwise check the resource's own policy"


def advise_on_denied_read(actions: Iterable[str], message: str) -> str:
    """Return one sentence, without a period, that says how to allow a read.

    Args:
        actions: The IAM actions that the call is known to need.
        message: AWS's error message. An action named in it takes precedence, because services also call
            other services with the caller's permissions.
    """
    if advice := describe_other_policy(message):
        return advice

    if denied := find_denied_action(message):
        names = [denied]
    elif not is_deployed():
        names = list(actions)
    else:
        # A scanner's role is generated from the same actions, apart from those that read data.
        names = list(filter(is_data_action, actions))
    if not names:
        return (
            f"{_UNNAMED}. Check the resource's own policy, and whether you restricted the role that "
            "Driftwarden scans with"
        )

    resource = find_denied_resource(message)
    if names == ["kms:Decrypt"]:
        advice = format_key_advice(resource)
    elif names == ["secretsmanager:GetSecretValue"]:
        advice = format_config_advice("secrets", [resource or "<secret ARN>"])
    elif _OWN_DENY in message:
        return _OWN_DENY_ADVICE
    elif all(re.fullmatch(READ_ACTION_PATTERN, name) for name in names):
        advice = format_config_advice("extra_read_actions", names)
    elif is_deployed():
        advice = "scheduled scans can be granted only read actions, so check this resource with the CLI"
    else:
        advice = ""
    return join_advice(f"Grant {', '.join(names)}", advice)


def explain_denied_write(message: str) -> str:
    """Return a sentence, without a period, if AWS's error message shows no action to grant. Otherwise ""."""
    if setting := _PUBLIC_ACCESS_BLOCK.search(message):
        return (
            f"No permission is missing: the resource or its account has the {setting[0]} setting. Turn that "
            "off only if the access must be public, or else change the template"
        )
    if advice := describe_other_policy(message):
        return advice
    if _OWN_DENY in message:
        return _OWN_DENY_ADVICE
    if not find_denied_action(message):
        # IAM names the action if it denies the request itself, so the service checked something else.
        return f"{_UNNAMED}. Check the caller's access to the other resources that the request names"
    return ""


def advise_on_denied_write(_action: str, message: str) -> str:
    """The `WriteAdvisor` for a caller whose permissions are unknown, such as a user of the CLI."""
    return explain_denied_write(message) or f"Grant {find_denied_action(message)}"
