"""Canonical forms of strings such as versions, schedules, task sizes and timestamps."""

import re
from datetime import UTC, datetime

from driftwarden.core.formatting.timestamps import convert_to_utc

_TASK_SIZE = re.compile(r"(\d*\.?\d+)\s*(vcpu|gb)", re.IGNORECASE)
"""`.5 vCPU` or `2GB`."""
_EPOCH_TIME = re.compile(r"1\d{9}(?:\.0+|000)?")
"""Whole seconds since 1970: `1735689600`, `1735689600.0` or, in milliseconds, `1735689600000`."""
_RATE_EXPRESSION = re.compile(r"rate\(\s*(\d+)\s+(minute|hour|day)s?\s*\)")
"""`rate(5 minutes)`."""
_ISO_TIME = re.compile(r"\d{4}-\d{2}-\d{2}(T\d{2}:\d{2}(:\d{2}(\.\d{1,6})?)?(Z|[+-]\d{2}:?\d{2})?)?")
"""`2025-01-31`, `2025-01-31T08:15` or `2025-01-31T08:15:00.250+01:00`."""
_OCTAL_ESCAPE = re.compile(r"\\([0-3][0-7]{2})")
r"""`\052`, which stands for `*`."""
_MINUTES_PER_UNIT = {"minute": 1, "hour": 60, "day": 1440}


def is_version_prefix(declared: str, live: str) -> bool:
    """Return whether the live version extends the declared one by whole components.

    `8.0` matches `8.0.45` and `6.x` matches `6.2`, but `1` does not match `15.6`.
    """
    stem = declared.removesuffix(".x")
    return bool(stem) and live.startswith(stem + ".")


def normalize_schedule(text: str) -> str:
    """Convert a rate expression to minutes: `rate(1 hour)` -> `rate(60)`. Other strings are unchanged."""
    match = _RATE_EXPRESSION.fullmatch(text.strip())
    if not match:
        return text
    return f"rate({int(match[1]) * _MINUTES_PER_UNIT[match[2]]})"


def normalize_timestamp(text: str) -> str:
    """Convert an ISO 8601 date or time, or an epoch time, to ISO 8601 in UTC."""
    if _EPOCH_TIME.fullmatch(text) is not None:
        return datetime.fromtimestamp(int(text[:10]), UTC).isoformat()
    if _ISO_TIME.fullmatch(text) is None:
        return text
    try:
        timestamp = datetime.fromisoformat(text)
    except ValueError:
        return text
    return convert_to_utc(timestamp).isoformat()


def normalize_task_size(text: str) -> str:
    """Convert to CPU units or MiB: `.5 vCPU` -> `512`, `2GB` -> `2048` (Amazon ECS, "Task size")."""
    match = _TASK_SIZE.fullmatch(text.strip())
    if not match:
        return text
    return f"{float(match[1]) * 1024:.0f}"


def strip_https_prefix(text: str) -> str:
    """Strip `https://`, as IAM does when it stores an identity provider's URL."""
    return text.removeprefix("https://")


def sort_assignments(text: str) -> str:
    """Sort semicolon-separated assignments: `b=2;a=1;` -> `a=1;b=2`."""
    return ";".join(sorted(part for part in map(str.strip, text.split(";")) if part))


def strip_custom_prefix(text: str) -> str:
    """Strip the `dev:` and `custom:` prefixes (Amazon Cognito, "Custom attributes")."""
    return text.removeprefix("dev:").removeprefix("custom:")


def normalize_pem(text: str) -> str:
    """Strip whitespace around the lines of a PEM block. Other strings are unchanged."""
    if not text.lstrip().startswith("-----BEGIN "):
        return text
    return "\n".join(line.strip() for line in text.split("\n") if line.strip())


def strip_s3_prefix(text: str) -> str:
    """Strip the scheme from an S3 URI: `s3://bucket/path` -> `bucket/path`."""
    return text.removeprefix("s3://")


def normalize_dns_name(text: str) -> str:
    r"""Normalize case, trailing dots and octal escapes: `\052.Example.org.` -> `*.example.org`.

    See the Route 53 API reference, "DNS domain name format".
    """
    return _OCTAL_ESCAPE.sub(lambda match: chr(int(match.group(1), 8)), text).rstrip(".").lower()
