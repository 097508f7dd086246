"""Links to the AWS Management Console."""

import re
from typing import Final
from urllib.parse import quote, unquote

from driftwarden.core.arns import parse_arn

_DOMAIN: Final = "aws.amazon.com"
_DOMAINS_BY_REGION_PREFIX: Final = {"cn-": "amazonaws.cn", "us-gov-": "amazonaws-us-gov.com"}


def get_console_domain(region: str) -> str:
    """Return the domain of the console and of the sign-in page in a region's partition."""
    for prefix, domain in _DOMAINS_BY_REGION_PREFIX.items():
        if region.startswith(prefix):
            return domain
    return _DOMAIN


def build_console_url(region: str, page: str) -> str:
    """Return the URL of a page in the AWS Management Console.

    Args:
        region: Selects the partition's host name, and becomes the `region` query parameter.
        page: URL-encoded path without a leading slash, with an optional query and fragment.
    """
    region = quote(region, safe="", errors="replace")
    domain = get_console_domain(region)
    host = f"console.{domain}"
    if domain == _DOMAIN:
        host = f"{region}.{host}"

    location, separator, fragment = page.partition("#")
    path, _, query = location.partition("?")
    parameters = f"region={region}"
    if query:
        parameters += f"&{query}"
    return f"https://{host}/{path}?{parameters}{separator}{fragment}"


def build_execution_url(execution_arn: str) -> str:
    """Return the console URL of a Step Functions execution."""
    return f"{_build_step_functions_url(execution_arn)}/v2/executions/details/{execution_arn}"


def build_state_machine_url(state_machine_arn: str) -> str:
    """Return the console URL of a state machine, where an execution can be started."""
    return f"{_build_step_functions_url(state_machine_arn)}/statemachines/view/{state_machine_arn}"


def _build_step_functions_url(arn: str) -> str:
    return build_console_url(parse_arn(arn).region, "states/home#")


def decode_console_url(url: str) -> str:
    """Undo percent-encoding and the `$25` escapes of CloudWatch Logs, to search a link for secrets."""
    return unquote(url.replace("$25", "%"))


def is_console_url(url: str) -> bool:
    """Return whether a URL leads to the console. URLs from stored reports are checked before linking."""
    domains = "|".join(map(re.escape, (_DOMAIN, *_DOMAINS_BY_REGION_PREFIX.values())))
    return re.match(rf"https://([a-z0-9-]+\.)?console\.({domains})/", url) is not None
