"""An identifier: a text that differs between the stacks of one file, with the expression that gives it.

Examples are the account id, a parameter's value and a queue's ARN. If a patch wrote the ARN of the production
queue as a literal, the test stack would use that queue too. So it writes `!GetAtt Queue.Arn`.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from enum import IntEnum, auto
from typing import Any, Final

_INSTANCE_TYPE: Final = r"(db\.|cache\.)?[a-z]+\d[\w-]*\.\w+$"  # t3.micro, db.r6g.large
_NAME_WITH_SEPARATOR_OR_DIGIT: Final = r"(?=.*[-_.:/@\d])\S{6,}"  # shop-jobs, stage2
_LONG_WORD: Final = r"\w{8,}"  # warehouse
DISTINCTIVE: Final = re.compile(f"(?!{_INSTANCE_TYPE})({_NAME_WITH_SEPARATOR_OR_DIGIT}|{_LONG_WORD})")
"""Texts that are unlikely to equal a value by chance. Use it with `fullmatch`.

It rejects a short word such as `prod`, a phrase, and an instance type.
"""

_IAM_ACTION: Final = r"^[a-z\d-]+:[A-Z*][\w*]*$"  # sqs:SendMessage
_SERVICE_PRINCIPAL: Final = r"^[a-z.-]+\.amazonaws\.com$"  # lambda.amazonaws.com
_ARN_PREFIX: Final = r"arn:[\w-]+:\w+:"  # arn:aws:iam:
_AWS_OWNED_RESOURCE: Final = r":aws:.*"  # :aws:policy/ReadOnlyAccess
AWS_TERMS: Final = re.compile(f"{_IAM_ACTION}|{_SERVICE_PRINCIPAL}|{_ARN_PREFIX}({_AWS_OWNED_RESOURCE})?")
"""Texts that are the same in every stack. `lambda.amazonaws.com` is not built from a stack named `lambda`."""

_LETTER_OR_DIGIT: Final = r"[^\W_]"


UNKNOWN_CONDITION: Final = "(unknown)"
"""Marks an expression that may fail in another stack, and so must not be reused.

A resource may reuse a conditional expression only if it has the same condition, and no resource has this one.
"""


class IdentifierKind(IntEnum):
    """Where a value comes from. If two origins have the same value, the one listed first is written."""

    LOCATION = auto()
    """The account, the region or the stack's ARN."""
    RESOURCE = auto()
    """The `Ref` of a resource."""
    INPUT = auto()
    """The stack's name, a parameter, or an import or mapping entry that the file already reads."""
    ATTRIBUTE = auto()
    """An attribute of a resource, or an export."""


@dataclass(frozen=True, slots=True)
class Identifier:
    """A text of this stack, and the expression for it.

    Attributes:
        is_distinctive: Whether a text that contains it is probably built from it.
        condition: The condition without which the expression may fail, as an import can.
        has_declared_name: Whether it contains a resource name that the file sets, not a generated one.
        value_in_other_stack: For an input, its value in a stack with another name and parameters.
    """

    text: str
    expression: Any
    origin: IdentifierKind
    is_distinctive: bool = True
    condition: str | None = None
    has_declared_name: bool = False
    value_in_other_stack: str = ""

    @property
    def pattern(self) -> str:
        """A regular expression that finds the identifier in a longer text.

        A declared name must be a whole name: `shop-jobs` is in `shop-jobs/*`, but not in `shop-jobs-old`.
        Any other identifier must be a whole word: `prod` is in `prod-jobs`, but not in `products`.
        """
        if self.has_declared_name:
            return rf"(?<![\w.-]){re.escape(self.text)}(?![\w-])"
        return f"(?<!{_LETTER_OR_DIGIT}){re.escape(self.text)}(?!{_LETTER_OR_DIGIT})"

    def is_in(self, texts: Iterable[str]) -> bool:
        """Return whether one of the texts contains the identifier outside of `AWS_TERMS`."""
        for text in texts:
            if self.text not in text:
                continue
            searched = text
            if "arn:" not in self.text:  # An ARN would not be found once its prefix is removed.
                searched = AWS_TERMS.sub("", text)
            if re.search(self.pattern, searched):
                return True
        return False
