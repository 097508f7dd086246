"""Recognize shared secrets in conditions on HTTP requests, such as a CDN's origin header."""

import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.property_paths import iter_strings
from driftwarden.secrets.by_form.names import is_secret_header
from driftwarden.secrets.text.entropy import is_distinctive

_POLICY_KEYS: Final = frozenset({"aws:referer", "aws:useragent"})
_HEADER_FIELDS: Final = {
    "Values": "HttpHeaderName",  # Elastic Load Balancing
    "RegexValues": "HttpHeaderName",
    "SearchString": "FieldToMatch",  # AWS WAF
    "SearchStringBase64": "FieldToMatch",
}
"""The field with the values to match, and the field beside it that names the header."""
_STANDARD_HEADER: Final = re.compile(
    r"(?:accept|cloudfront|content|x-forwarded)(?:-.+)?|host|origin|user-agent"
)
"""Headers that carry no secret, such as `accept-language` or `x-forwarded-for`."""
_SITE: Final = re.compile(r"(?:[a-z*]+://)?[a-z0-9*.-]+\.[a-z]+(?::\d+)?[a-z/*-]{0,24}")
"""A site's name or address, such as `https://*.example.com/*`. As a referer, it is no secret."""


def is_shared_secret(condition: Mapping[str, Any], field: str) -> bool:
    """Return whether a field of a condition holds a value that callers present to get access.

    There are two forms: a load balancer or WAF rule that matches a header such as `X-Origin-Verify`, and a
    policy condition on `aws:Referer` or `aws:UserAgent`.
    """
    if field in _HEADER_FIELDS:
        header = condition.get(_HEADER_FIELDS[field])
        if isinstance(header, Mapping):
            header = next(iter_strings(header.get("SingleHeader")), None)
        if not isinstance(header, str) or _STANDARD_HEADER.fullmatch(header.lower()):
            return False
        return is_secret_header(header) or any(map(is_distinctive, _list_tokens(condition[field])))
    return ":" in field and field.lower() in _POLICY_KEYS and bool(_list_tokens(condition[field]))


def _list_tokens(value: Any) -> list[str]:
    """Return the strings that could be a secret: those that are neither only wildcards nor a site."""
    return [text for text in iter_strings(value) if text.strip("*") and not _SITE.fullmatch(text)]
