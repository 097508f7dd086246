"""Decides which findings are one edit. Every output, prompt and offered command uses `group_edits`.

An edit is what one request changed on one resource. For example, a tool adds a layer to a function and sets
its handler. Each finding keeps its severity, and the edit is rated like the worst.

Edits of one author that have the same rating are listed together, such as SSH over IPv4 and over IPv6. A
finding whose request is not known counts as a request of its own, so only its rating groups it.
"""

from collections.abc import Callable, Hashable, Iterable
from typing import NamedTuple

from driftwarden.core.grouping import group_by
from driftwarden.core.severity import SeverityLevel


class EditKey(NamedTuple):
    """What decides to which edit a finding belongs.

    Attributes:
        context: What all findings of an edit share: the resource, the author, and the state that is shown.
        request_id: See `ChangeActor.request_id`.
        rule: The id of the finding's severity rule.
    """

    context: Hashable
    request_id: str
    level: SeverityLevel
    rule: str


def group_edits[T](findings: Iterable[T], identify: Callable[[T], EditKey]) -> list[list[T]]:
    """Return the findings of each edit, the most severe first. Edits are in the order of their first finding.

    Args:
        findings: Findings in any form, such as the lines of a digest.
        identify: Returns the key of one of them.
    """
    pairs = [(identify(finding), finding) for finding in findings]
    worst: dict[Hashable, EditKey] = {}
    # The rule breaks ties, so that outputs with different orders have the same groups.
    for key in sorted(
        (key for key, _ in pairs if key.request_id), key=lambda key: (key.level.rank, key.rule)
    ):
        worst.setdefault((key.context, key.request_id), key)

    def get_rating(key: EditKey) -> Hashable:
        leading = worst.get((key.context, key.request_id), key)
        return key.context, leading.level, leading.rule

    edits = []
    for group in group_by(pairs, lambda pair: get_rating(pair[0])).values():
        group.sort(key=lambda pair: pair[0].level.rank)
        edits.append([finding for _, finding in group])
    return edits
