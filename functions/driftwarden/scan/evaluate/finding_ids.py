"""Give the findings of a scan their ids, and select findings by id.

An id is a hash of the stack, the logical id and the finding's identity, which is normally its path.

A path with a secret key, such as `Tags.***~2`, is numbered by position, so it can later mean another entry. A
hash of the real key would let a reader test guesses. The identity is then what a reader sees: the path
without its number, the value and the severity. If the value is masked too, or two findings look the same,
there is no identity, and the finding cannot be selected by id.
"""

import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from driftwarden.core.errors import UsageError
from driftwarden.core.finding_ids import complete_id, compute_finding_id, require_full_id
from driftwarden.core.findings import Finding, SuppressionKind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT
from driftwarden.core.stacks import StackId
from driftwarden.core.unknown_values import has_masked, to_plain_masks
from driftwarden.secrets.output.findings import format_for_hash, strip_fingerprints
from driftwarden.secrets.output.shown import hide
from driftwarden.secrets.text.references import MASK
from driftwarden.wording.display import format_location


def assign_ids(stack: StackId, findings: Sequence[Finding]) -> Iterator[Finding]:
    """Yield all findings of one resource with their ids.

    One without an identity gets the id of its path. `select_findings` refuses that, so it offers no revert.
    """
    for finding, identity in zip(findings, _list_identities(findings), strict=True):
        text = identity or format_path(finding.path)
        finding_id = compute_finding_id(stack, finding.logical_id, text)
        yield replace(finding, id=finding_id, revertible=finding.revertible and identity is not None)


def select_findings(ids: Iterable[str], findings: Sequence[Finding]) -> list[Finding]:
    """Return the findings of a scan that have these ids.

    Raises:
        UsageError: An id is short, no finding has it, or its finding has no identity.
    """
    selected = []
    # Reversed, so that the first of several findings with one id wins.
    by_id = {finding.id: finding for finding in reversed(findings)}
    ambiguities = explain_ambiguous_ids(findings)
    for text in sorted(set(ids)):
        require_full_id(text)
        finding = by_id.get(text) or by_id[complete_id(text, by_id)]
        if reason := ambiguities.get(finding.id):
            raise UsageError(f"The id {text} cannot be used, because {reason}: {format_location(finding)}")
        selected.append(finding)
    return selected


def explain_ambiguous_ids(findings: Sequence[Finding]) -> dict[str, str]:
    """Return why an id cannot select its finding from the `findings` of a scan, for each such id."""
    reasons = {}
    for siblings in group_by(findings, lambda item: item.logical_id).values():
        for finding, identity in zip(siblings, _list_identities(siblings), strict=True):
            if identity is None:
                reasons[finding.id] = (
                    "the finding's path has a masked key and cannot be told apart from similar findings. "
                    "Select the whole stack, or pass the path to --only"
                )
    return reasons


def _list_identities(findings: Iterable[Finding]) -> list[str | None]:
    """Return the text that identifies each finding of a resource, or None if it looks like another one."""
    identities = list(map(_describe_identity, findings))
    counts = Counter(identities)
    for position, identity in enumerate(identities):
        if counts[identity] > 1:
            identities[position] = None
    return identities


def _describe_identity(finding: Finding) -> str | None:
    path = format_path(finding.path)
    if MASK not in path:
        return path

    is_removed = finding.live is ABSENT
    hidden = hide(replace(finding, shown_texts=()))  # The id would let a reader test guesses.
    shown: object = hidden.expected if is_removed else hidden.live
    plain = finding.expected if is_removed else finding.live
    if finding.value_key and shown != plain and not has_masked(plain):
        shown = finding.value_key.sign(format_for_hash(plain))  # Hidden values look alike.
    value = strip_fingerprints(to_json_value(shown))
    if to_plain_masks(str(value)) == MASK:
        return None

    unnumbered_path = re.sub(r'~\d+("?)$', r"\1", path)
    # The level from a rule file is left out, because the CLI can use another file than the scanner.
    level = finding.severity.built_in_level or finding.severity.level
    parts = [unnumbered_path, is_removed, level, value]
    if finding.suppression and finding.suppression.kind is SuppressionKind.OTHER_STACK:
        parts.append(finding.suppression.by)  # Another stack's secret element looks like an added one.
    return to_plain_masks(json.dumps(parts, sort_keys=True))
