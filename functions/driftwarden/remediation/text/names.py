"""Format the names and phrases that plans and results share, such as `Orders (AWS::SQS::Queue)`.

Control characters are escaped, so that a name from AWS cannot change what the terminal shows.
"""

from collections.abc import Iterable, Sequence
from typing import Final

from driftwarden.core.advice import SOURCE_ADVICE
from driftwarden.core.formatting.names import truncate_list
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.stacks import StackRef

_MAX_NAMES: Final = 8


def summarize_names(names: Sequence[str]) -> str:
    """Join names with commas, and cut a long list: `Role:Policies.debug, Orders:Tags.team, and 3 more`."""
    return ", ".join(truncate_list(names, _MAX_NAMES))


def format_stack(ref: StackRef) -> str:
    """Format a stack's name and region as `MyStack (eu-west-1)`, with control characters escaped."""
    return f"{escape_controls(ref.name)} ({escape_controls(ref.region)})"


def format_resource(logical_id: str, resource_type: str) -> str:
    """Format a logical id and type as `Orders (AWS::SQS::Queue)`, with control characters escaped."""
    return f"{escape_controls(logical_id)} ({escape_controls(resource_type)})"


def format_list(texts: Iterable[str]) -> str:
    """Join texts with commas, and escape their control characters so that they are safe in a terminal."""
    return ", ".join(map(escape_controls, texts))


def end_sentence(text: str) -> str:
    """Return a reason with a final period, and with control characters escaped."""
    return escape_controls(text).removesuffix(".") + "."


def format_replace_advice(ref: StackRef) -> str:
    """Return a sentence on how to change a value that AWS cannot update in place: by a stack update."""
    return f"If the value cannot be restored manually, {SOURCE_ADVICE[ref.source].replace}."
