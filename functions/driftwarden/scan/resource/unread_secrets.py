"""Masks more if a scan could not learn a stack's secrets.

A NoEcho value exists only in AWS. Suppose that the read of the function that has it is throttled, and someone
has pasted it into a queue's tag. Nothing identifies that copy, so each long text that differs is masked.
"""

from collections.abc import Collection, Iterator, Sequence
from typing import Final

from driftwarden.compare.coverage import list_unneeded_paths
from driftwarden.core.model import NotComparedCause, PropertyPath, StackState
from driftwarden.core.property_paths import is_within, iter_strings
from driftwarden.core.stacks import StackRef
from driftwarden.scan.resource.result import ComparedResource, ReconciledResource
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.resolve.required_reads import NOT_READ_YET
from driftwarden.secrets.text.entropy import MIN_SECRET_LENGTH

UNREAD_SECRETS_WARNING: Final = (
    "a NoEcho value or a stack event could not be read, so changed text values that could contain a secret "
    "are masked"
)


def record_read(result: ComparedResource, state: StackState, redactor: Redactor) -> None:
    """Note whether a read has shown a resource's NoEcho values to the redactor."""
    record = result.record
    paths: list[PropertyPath] = []
    for declaration in (record, *record.secret_versions):
        if declaration.no_echo_leaves:
            write_only = list_unneeded_paths(declaration, NOT_READ_YET)
            paths += [path for path in declaration.no_echo_leaves if not is_within(path, write_only)]
    if any(_has_failed(result, path) for path in paths):
        redactor.failed_holders.add((state.ref, record.logical_id))
    elif paths and result.live is not None:
        mark_as_known(state.ref, record.logical_id, redactor)


def _has_failed(result: ComparedResource, path: PropertyPath) -> bool:
    resource = result.resource
    if is_within(path, resource.withheld_paths):
        return False  # No scan may read it, so masking more would never end.
    is_denied = any(gap.fixable and gap.hides(path) for gap in resource.gaps)
    return is_denied or resource.cause is NotComparedCause.READ_FAILED


def mark_as_known(stack: StackRef, logical_id: str, redactor: Redactor) -> None:
    """Note that the redactor has a resource's NoEcho values, or their hashes."""
    redactor.searched_holders.add((stack, logical_id))


def mask_unread_secrets(state: StackState, results: Sequence[ReconciledResource], redactor: Redactor) -> bool:
    """Mask the differing texts that could be a secret which was not read. Return whether there are any."""
    unread = redactor.failed_holders - redactor.searched_holders
    # Nested stacks pass secrets to each other.
    if not any(ref.root == state.ref.root for ref, _ in unread):
        results = [result for result in results if result.record.has_unknown_versions]
    return mask_possible_secrets(results, {MIN_SECRET_LENGTH}, redactor)


def mask_possible_secrets(
    results: Sequence[ReconciledResource], lengths: Collection[int], redactor: Redactor
) -> bool:
    """Mask each differing text that could hold a secret of these lengths. Return whether there is one."""
    texts = [text for result in results for text in _iter_possible_secrets(result, lengths)]
    for text in texts:
        redactor.add_no_echo(text)
    return bool(texts)


def _iter_possible_secrets(result: ReconciledResource, secret_lengths: Collection[int]) -> Iterator[str]:
    """Yield the texts of a resource's differences that are not in its baseline and could hold a secret."""
    declared = set(iter_strings(result.record.baseline))
    for item in result.differences:
        path_keys = [key for key in item.path[1:] if isinstance(key, str)]
        texts = {*path_keys, *iter_strings([item.expected, item.live])} - declared
        yield from (text for text in texts if _could_hold_secret(text, path_keys, secret_lengths))


def _could_hold_secret(text: str, path_keys: Sequence[str], secret_lengths: Collection[int]) -> bool:
    if any(text in key for key in path_keys):
        # A path identifies its finding, so it is masked only for a text of exactly a secret's length.
        return len(text) in secret_lengths
    return len(text) >= min(secret_lengths)
