"""Match KMS key aliases with key ids and ARNs."""

import re

from driftwarden.core.arns import find_arn
from driftwarden.properties.rules.context import ComparisonContext

ALIAS = re.compile(r"(?:arn:aws[\w-]*:kms:[^:]*:[^:]*:)?(alias/.+)")
"""`alias/orders`, or its ARN."""
KEY_ID = re.compile(r"(?:mrk-)?[0-9a-f]{8}(?:-?[0-9a-f]{4,}){1,4}")
"""`1234abcd-12ab-34cd-56ef-1234567890ab`, or a multi-Region key's `mrk-1234abcd...`."""


def is_same_key(expected: str, actual: str, context: ComparisonContext, *, keeps_alias: bool) -> bool:
    """Return whether one value is a KMS key and the other may be its alias.

    An alias declared in the stack must target that key. Other aliases cannot be resolved without an API call,
    so they match any key in the same account and region. Captures and snapshots detect a later change of key.
    If the service `keeps_alias`, only an edit turns one form into the other, so they match no key.
    """
    for alias_text, key_text in ((expected, actual), (actual, expected)):
        alias = ALIAS.fullmatch(alias_text)
        if alias is None or ALIAS.fullmatch(key_text):
            continue
        if (target := _find_alias_target(alias.group(1), context)) is not None:
            return _extract_key_id(target) == _extract_key_id(key_text)
        stack_keys = (_extract_key_id(key.physical_id) for key in context.find_by_type("AWS::KMS::Key"))
        if alias.group(1).startswith("alias/aws/") and _extract_key_id(key_text) in stack_keys:
            return False  # An AWS managed alias never targets a customer managed key.
        return not keeps_alias and _is_local_key(key_text, context)
    return False


def is_resolved_alias(declared: object, actual: object) -> bool:
    """Return whether AWS returns a key where the template names an alias."""
    return bool(
        isinstance(declared, str)
        and ALIAS.fullmatch(declared)
        and KEY_ID.fullmatch(_extract_key_id(str(actual)))
    )


def _find_alias_target(alias: str, context: ComparisonContext) -> str | None:
    for record in context.find_by_type("AWS::KMS::Alias"):
        if alias in (record.physical_id, record.properties.get("AliasName")):
            target = record.properties.get("TargetKeyId")
            if isinstance(target, str):
                return target
            return None
    return None


def _extract_key_id(text: str) -> str:
    return text.rsplit("/", 1)[-1]


def _is_local_key(text: str, context: ComparisonContext) -> bool:
    arn = find_arn(text)
    if arn is None:
        return KEY_ID.fullmatch(text) is not None
    own_account = context.account_id is None or arn.account == context.account_id
    return (
        arn.service == "kms"
        and arn.resource.startswith("key/")
        and arn.region == context.region
        and own_account
    )
