"""What a history keeps of a live value, so that a fleet can compare the findings of its stacks."""

import re
from collections.abc import Mapping
from typing import Final

from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.truncate import format_json
from driftwarden.findings.value_hashes import hash_shown_value
from driftwarden.reports.document import ScanReport

_MAX_OTHER_ACCOUNTS: Final = 10
_ACCOUNT_ID: Final = re.compile(
    r'(?<=[":])(?:\d{12}|o-[a-z0-9]{10,32})(?=[\\":./])'  # Alone, or in an ARN
    r"|\b\d{12}(?=\.dkr[.-])"  # In an image's URI
    r"|(?:(?<=\.com/)|(?<=\.cn/))\d{12}(?=/)"  # In a queue's URL
)
"""An account or organization id. Matches in JSON text, where a number is no account id."""


def hash_variant(finding: Finding, document: ScanReport) -> str:
    """Hash a finding's path and redacted live value, without the names of its resource and stack.

    The same edit then has the same hash in each stack, such as `Shop-logs` in Shop and `Blog-logs` in Blog.
    """
    physical_id = document.get_identifiers(finding).get("physicalId", "")
    own_name = re.split(r"[:/]", physical_id)[-1]
    names = [physical_id, own_name, document.stack, finding.logical_id, document.account, document.region]
    if finding.kind is Kind.ADDITION and isinstance(finding.live, Mapping):
        names += map(str, finding.path[1:2])  # A script can give the child another name in each stack.
    text = format_json([finding.path, finding.live])
    for name in sorted(filter(None, names), key=len, reverse=True):
        if name in text:
            # Only where no letter or digit adjoins it: `Shop` in `Shop-logs`, but not in `Shopping`.
            text = re.sub(rf"(?<![^\W_]){re.escape(name)}(?![^\W_])", "*", text)
    return hash_shown_value(text)[:16]


def list_other_accounts(finding: Finding, own: str) -> tuple[str, ...]:
    """Return the first account ids that only the live value names, other than `own`."""
    live = set(_ACCOUNT_ID.findall(format_json(finding.live)))
    expected = set(_ACCOUNT_ID.findall(format_json(finding.expected)))
    return tuple(sorted(live - expected - {own})[:_MAX_OTHER_ACCOUNTS])
