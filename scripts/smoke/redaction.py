"""Replaces account ids, names of people and credentials in the report.

A value gets the same replacement everywhere, so that a recorded request still matches its response.
"""

import hashlib
import os
import re
from pathlib import Path
from typing import Any, Final

from driftwarden.secrets.by_value.redact import Redactor
from scripts.smoke.names import NAME_PATTERN

ACCOUNT_PLACEHOLDER: Final = "111122223333"
EMAIL_PATTERN: Final = r"[\w.+-]+@[\w-]+\.[\w.-]*\w"
_ROOT: Final = Path(__file__).resolve().parents[2]
_CREDENTIAL_VARIABLES: Final = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
_PATTERNS: Final = {
    # GetFunction returns a presigned URL, which has a session token.
    r"https?://\S+\?\S*(?:Signature|Security-Token)=[^\s\"]*": "https://example.com/presigned",
    # A session is often named after a person. Those of the test stay readable, because denials name them.
    rf"(?<=\d:)(user|federated-user|assumed-role)/(?!{NAME_PATTERN})[\w+=,.@/-]+": r"\1/NAME",
    EMAIL_PATTERN: "nobody@example.com",
    rf"(?<![0-9A-Za-z])(?!{ACCOUNT_PLACEHOLDER})\d{{12}}(?![0-9A-Za-z])": "444455556666",
    r"\bo-[a-z0-9]{10,32}\b": "o-a1b2c3d4e5",
    # Access key ids and IAM's unique ids encode the account id.
    r"\b(AKIA|ASIA|AIDA|AROA|ANPA|AIPA|AGPA)[A-Z0-9]{16,}\b": r"\1EXAMPLE",
    r"(?<=Encoded authorization failure message: )[\w-]+": "REMOVED",
}
_OPAQUE_FIELD: Final = re.compile(r"(?i)(next|continuation)token|(next)?marker")
"""Pagination tokens can encode anything."""
_NAME_PATTERNS: Final = {
    r"\barn:[\w-]+:([\w-]+):[^\s\"',)]*[\w*]": r"<\1 ARN>",
    r"https?://[^\s\"',)]+": "<URL>",
    # The rest of such a name is our own logical id, which says what failed.
    NAME_PATTERN: "<name>",
    r"(?<![\w:])(?!AWS::)\w+::\w+::\w+": "<hook>",
    r"\b[a-z]+-[0-9a-f]{17}\b|\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b": "<id>",
    r"\b\d{1,3}(\.\d{1,3}){3}(/\d+)?\b": "<address>",
}


def mask_names(text: str) -> str:
    """Replace the ARNs, URLs, resource names, ids and addresses that an error message quotes."""
    for pattern, replacement in _NAME_PATTERNS.items():
        text = re.sub(pattern, replacement, text)
    return text


def _build_logical_id_pattern(email: str) -> dict[str, str]:
    """The CDK puts the letters and digits of an address into the logical id of its subscription."""
    if not email:
        return {}
    return {re.sub(r"[^0-9A-Za-z]", "", email): "EMAIL"}


def redact_report(document: Any, account: str, caller_arn: str, email: str = "") -> Any:
    """Return a copy of a JSON document that can be published.

    Args:
        document: The report.
        account: The id of the account in which the test ran.
        caller_arn: Its user, role and session names are also replaced outside ARNs, for example in tags.
        email: The tester's address.
    """
    redactor = Redactor()
    for variable in _CREDENTIAL_VARIABLES:
        if value := os.environ.get(variable):
            redactor.add(value)

    names = sorted(filter(None, caller_arn.split("/")[1:]), key=len, reverse=True)
    patterns = {
        account: ACCOUNT_PLACEHOLDER,
        rf"(?<![\w/:]){re.escape(str(_ROOT))}/": "",
        rf"(?<![\w/:]){re.escape(str(Path.home()))}/": "~/",
        **_PATTERNS,
        **{rf"(?<![0-9A-Za-z]){re.escape(name)}(?![0-9A-Za-z])": "NAME" for name in names},
        **_build_logical_id_pattern(email),
    }

    def redact_text(text: str) -> str:
        for pattern, replacement in patterns.items():
            text = re.sub(pattern, replacement, text)
        return text

    def redact_value(value: Any, field: str = "") -> Any:
        if isinstance(value, dict):
            return {redact_text(key): redact_value(item, key) for key, item in value.items()}
        if isinstance(value, list):
            return [redact_value(item) for item in value]
        if isinstance(value, str) and _OPAQUE_FIELD.fullmatch(field):
            return hashlib.sha256(value.encode()).hexdigest()[:8]
        if not isinstance(value, str):
            return value
        return redact_text(value)

    return redact_value(redactor.redact(document))
