"""Refuse a patch that would give this stack's names or ids to the other stacks of the same file.

The file is resolved for an imaginary second stack, with another name, account, region and parameters. If this
stack's queue ARN appears there after the patch, the patch has written that ARN as a literal.
"""

from collections import Counter
from collections.abc import Iterable

from driftwarden.core.errors import ValueUnavailable
from driftwarden.keep.stack_names.identifiers import Identifier
from driftwarden.keep.stack_names.second_stack import (
    GENERIC_VALUE,
    SECOND_VALUE,
    count_texts,
    create_second_stack,
)
from driftwarden.keep.stack_names.stack_identifiers import StackIdentifiers
from driftwarden.keep.template.draft import TemplateDraft
from driftwarden.keep.template.expression_inputs import list_inputs
from driftwarden.keep.text.refusal import Refusal
from driftwarden.secrets.text.entropy import is_opaque


def check_other_stacks(before: TemplateDraft, after: TemplateDraft, identifiers: StackIdentifiers) -> None:
    """Raise Refusal if a patch makes an identifier appear in a resource of the second stack."""
    stack_before = create_second_stack(before)
    stack_after = create_second_stack(after)
    for logical_id in after.source.resources:
        old_texts = count_texts(stack_before, logical_id)
        new_texts = count_texts(stack_after, logical_id)
        added_texts = sorted(new_texts.keys() - old_texts.keys())

        _check_exports(identifiers.draft, added_texts)
        for text in added_texts:
            _check_already_present(identifiers.find(text), replaced_texts=old_texts - new_texts)


def _check_already_present(identifiers: Iterable[Identifier], replaced_texts: Counter[str]) -> None:
    """Raise Refusal for an identifier that the patch has introduced."""
    for identifier in identifiers:
        if identifier.has_declared_name or identifier.is_in(replaced_texts):
            continue  # The file had this name before the patch.
        inputs = ", ".join(list_inputs(identifier.expression))
        raise Refusal(
            f"Other stacks that are deployed from this file would get this stack's value of {inputs}. A "
            "reference to that value would be ambiguous, circular or not valid in every stack",
            "Write the expression manually",
        )


def _check_exports(draft: TemplateDraft, texts: Iterable[str]) -> None:
    """Raise Refusal if a text could contain an export, but the exports cannot be listed."""
    if not any(_may_contain_export(draft, text) for text in texts):
        return
    try:
        draft.stack.list_exports()
    except ValueUnavailable as error:
        raise Refusal("The value may come from another stack's export", str(error)) from None


def _may_contain_export(draft: TemplateDraft, text: str) -> bool:
    if GENERIC_VALUE.fullmatch(text):
        return False
    literal_part = SECOND_VALUE.sub("", text)
    return is_opaque(literal_part) or "Fn::ImportValue" in list_inputs(draft.source.document)
