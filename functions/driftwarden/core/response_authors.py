"""The author of a response that came through the `respond` state machine.

Step Functions does not tell a function who started an execution. The author is therefore stored as the
execution's ARN, which CloudTrail ties to its caller, followed by the name that the person typed:

    arn:aws:states:eu-west-1:111122223333:execution:Driftwarden-respond:4f1c/Ann%20Lee
"""

import re
from typing import Final
from urllib.parse import quote, unquote

from driftwarden.core.formatting.truncate import quote_text

_AUTHOR: Final = re.compile(
    r"arn:[a-z-]+:states:[a-z0-9-]+:\d{12}:execution:[\w-]+:([\w.%~-]+)/([\w.%~@-]+)", re.ASCII
)
_MAX_LENGTH: Final = 700
"""That of an author in a rule file, where it must also be ASCII without spaces."""


def format_response_author(execution_arn: str, name: str) -> str:
    """Return the author to store. The name is encoded, so that it cannot pose as another ARN."""
    return f"{quote(execution_arn, safe=':')}/{quote(name, safe='@', errors='replace')}"[:_MAX_LENGTH]


def name_response_authors(text: str) -> str:
    """Replace each such author by a name such as `"Ann Lee" (self-reported, execution 4f1c)`."""

    def name(author: re.Match[str]) -> str:
        return f"{quote_text(unquote(author[2]))} (self-reported, execution {author[1]})"

    return _AUTHOR.sub(name, text)
