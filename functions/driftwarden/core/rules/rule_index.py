"""Find the rules for a resource without trying each one.

`ignore` and `accept --ignore-file` add a rule for each finding, so a file can have as many rules as its
stacks have resources. Those rules name one logical id.
"""

from collections.abc import Sequence

from driftwarden.core.model import ResourceState
from driftwarden.core.public_ids import to_public_id, to_public_text
from driftwarden.core.rules.ignore_rules import FileRule


class RuleIndex[R: FileRule]:
    """Rules by the logical id that they name. A rule with a pattern or a construct path is always tried."""

    def __init__(self, rules: Sequence[R] = ()) -> None:
        self._rules: list[R] = []
        self._positions_by_id: dict[str, list[int]] = {}
        self._other_positions: list[int] = []
        for rule in rules:
            self.add(rule)

    def add(self, rule: R) -> None:
        position = len(self._rules)
        self._rules.append(rule)
        if not rule.logical_id.isalnum():
            self._other_positions.append(position)
            return
        for name in {rule.logical_id, to_public_id(rule.logical_id)}:
            self._positions_by_id.setdefault(name, []).append(position)

    def select(self, record: ResourceState) -> list[R]:
        """Return the rules for which `matches_resource` is true, in their order."""
        positions = set(self._other_positions)
        for name in (record.logical_id, to_public_text(record.logical_id)):
            positions.update(self._positions_by_id.get(name, ()))
        candidates = (self._rules[position] for position in sorted(positions))
        return [rule for rule in candidates if rule.matches_resource(record)]
