"""The intrinsic functions that depend only on their arguments.

Each takes evaluated arguments, and raises ValueError, TypeError or LookupError if they are invalid, or
ValueUnavailable if they are ambiguous. See the CloudFormation Template Reference, "Intrinsic function
reference".
"""

import base64
import ipaddress
import json
from collections.abc import Callable, Mapping
from itertools import islice
from typing import Any, Final

from driftwarden.compare.declared.lossy_text import list_lossy_forms
from driftwarden.core.errors import ValueUnavailable

_MAX_CIDR_COUNT: Final = 256
_LOSSY_TEXT: Final = "it depends on text in which CloudFormation returns each non-ASCII character as ?"


def to_text(value: Any) -> str:
    """Return a scalar as CloudFormation writes it. Raise TypeError for any other value."""
    if not isinstance(value, str | int | float):
        raise TypeError("not a scalar")
    if isinstance(value, bool):
        return str(value).lower()
    return str(value)


def require_list(value: Any) -> list[Any]:
    """Return a list unchanged. Raise TypeError for any other value."""
    if not isinstance(value, list):
        raise TypeError("not a list")
    return value


def _split(arguments: Any) -> list[str]:
    delimiter, text = map(to_text, require_list(arguments))
    if "?" in delimiter and text.count(delimiter) > 1:
        raise ValueUnavailable(_LOSSY_TEXT)
    return text.split(delimiter)


def _list_subnets(arguments: Any) -> list[str]:
    block, count, bits = map(to_text, require_list(arguments))
    if int(count) > _MAX_CIDR_COUNT:
        raise ValueError("too many subnets")
    network = ipaddress.ip_network(block, strict=False)
    subnets = network.subnets(new_prefix=network.max_prefixlen - int(bits))
    return [_format_subnet(str(subnet)) for subnet in islice(subnets, int(count))]


def _format_subnet(block: str) -> str:
    """CloudFormation writes all eight groups of an IPv6 address, as in `2001:db8:0:1:0:0:0:0/64`."""
    subnet = ipaddress.ip_network(block)
    if isinstance(subnet, ipaddress.IPv4Network):
        return block
    groups = (f"{int(group, 16):x}" for group in subnet.network_address.exploded.split(":"))
    return f"{':'.join(groups)}/{subnet.prefixlen}"


def _are_equal(arguments: Any) -> bool:
    first, second = map(_to_comparable, require_list(arguments))
    # `caf?` could have been `café`, or any other word with a non-ASCII character there.
    may_be_lossy = "?" in str(first) or "?" in str(second)
    if may_be_lossy and list_lossy_forms(str(first)) & list_lossy_forms(str(second)):
        raise ValueUnavailable(_LOSSY_TEXT)
    return first == second


def _to_comparable(operand: Any) -> str | list[str]:
    if isinstance(operand, list):
        return [to_text(item) for item in operand]
    return to_text(operand)


PURE_FUNCTIONS: Final[Mapping[str, Callable[[Any], Any]]] = {
    "Fn::Base64": lambda text: base64.b64encode(to_text(text).encode()).decode(),
    "Fn::Cidr": _list_subnets,
    "Fn::Equals": _are_equal,
    "Fn::Length": lambda items: len(require_list(items)),
    "Fn::Split": _split,
    "Fn::ToJsonString": lambda value: json.dumps(value, separators=(",", ":"), ensure_ascii=False),
}
