"""The limits on what people give Driftwarden. `docs/reference/limits.md` lists them for users.

They apply to new input, in every command, form and execution input. What is already stored loads whatever
its size.
"""

from typing import Final

from driftwarden.core.errors import UsageError

MAX_REASON_CHARACTERS: Final = 2_000
MAX_REQUEST_IDS: Final = 200
"""The finding ids of one stack in a request for a revert."""
MAX_FORM_BYTES: Final = 2**20
"""A form of the UI, as the browser sends it."""
MAX_RULE_FILE_BYTES: Final = 4 * 2**20
"""About 20,000 rules."""
MAX_PARAMETER_FILE_BYTES: Final = 4 * 2**20
"""CloudFormation accepts 200 parameters of 4,096 bytes each."""
MAX_TEMPLATE_CHARACTERS: Final = 8_000_000
"""CloudFormation accepts templates of up to 1 MB. The rest is room for transforms and YAML aliases."""
MAX_TEMPLATE_NODES: Final = 500_000
MAX_TEMPLATE_DEPTH: Final = 100
MAX_FILE_BYTES: Final = 64 * 2**20
"""Any local file, such as the manifest of a CDK app."""


def check_reason_length(reason: str) -> None:
    """Raise UsageError if a reason is too long."""
    if len(reason) > MAX_REASON_CHARACTERS:
        raise UsageError(
            f"The reason has {len(reason):,} characters, and the limit is {MAX_REASON_CHARACTERS:,}. "
            "Shorten it, or link to a ticket."
        )


def check_request_ids(count: int) -> None:
    """Raise UsageError if a request for a revert names too many findings."""
    if count > MAX_REQUEST_IDS:
        raise UsageError(
            f"The request names {count:,} findings of one stack, and the limit is {MAX_REQUEST_IDS:,}. "
            "Request them in several parts, or request a revert of the whole stack."
        )
