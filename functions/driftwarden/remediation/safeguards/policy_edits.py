"""Split the edit of a policy into its statements, so that a revert can undo some and spare the others.

For example, Priya adds a statement to a bucket policy, and an intruder adds another. The policy is one
finding, but its revert can write the policy with Priya's statement. As with an acceptance, sparing only
selects among the live and the expected statements, and never supplies a value.
"""

import json
from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from driftwarden.compare.changed_fields import find_unequal_fields
from driftwarden.core.changed_fields import undo_fields
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, SecretText
from driftwarden.core.pairing import ListIndex
from driftwarden.core.property_paths import iter_nodes
from driftwarden.core.unknown_values import contains_unknown, has_masked
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import is_policy, is_statement
from driftwarden.remediation.safeguards.accepted_values import can_rewrite
from driftwarden.scan.resource.hashing import is_hashed
from driftwarden.scan.resource.rating import DifferenceRater
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scope import StackScope
from driftwarden.severity.policies.elements import Statement, extract_statements, find_statements, is_allow
from driftwarden.severity.policies.scope import StatementIndex
from driftwarden.severity.values import to_list


@dataclass(frozen=True, repr=False)
class StatementEdits:
    """The statements in which a live policy differs from the one that a revert writes. Contains secrets.

    A statement is identified by its position: the live statements come first, and then the expected ones. An
    edited statement counts as one added and one missing statement.

    Attributes:
        target: The difference, with the value to write as `expected`.
        restored: That value, with AWS's spelling of the unchanged statements. ABSENT if none is written.
    """

    compared: ComparedResource
    target: Difference
    restored: Any

    @classmethod
    def split(cls, compared: ComparedResource, target: Difference) -> StatementEdits | None:
        """Return the edit, or None unless the value has one policy, of which a part can be written."""
        if _count_policies(target.live) != 1 or not can_rewrite(compared, target):
            return None
        restored = target.expected
        if restored is not ABSENT and target.fields:
            restored = undo_fields(restored, target.live, target.fields)
        is_opaque = isinstance(restored, SecretText) or is_hashed(restored) or has_masked(restored)
        if is_opaque or contains_unknown(restored) or _count_policies(restored) > 1:
            return None
        return cls(compared, target, restored)

    @cached_property
    def live(self) -> list[Statement]:
        """The live statements, in canonical form."""
        return extract_statements(self.target.live)

    @cached_property
    def added(self) -> dict[int, Statement]:
        """The live statements that the whole revert removes, by position."""
        expected = ListIndex(extract_statements(self.restored))
        return {position: item for position, item in enumerate(self.live) if item not in expected}

    @cached_property
    def missing(self) -> dict[int, Statement]:
        """The statements that the whole revert restores, by position."""
        live = ListIndex(self.live)
        expected = enumerate(extract_statements(self.restored), len(self.live))
        return {position: item for position, item in expected if item not in live}

    def list_critical_grants(self, scope: StackScope) -> set[int]:
        """Return the added grants that would be critical as the policy's only edit."""
        expected = StatementIndex(extract_statements(self.restored))
        declared = find_statements(self.restored)
        live = find_statements(self.target.live)
        rater = DifferenceRater(scope)
        return {
            position
            for position, item in self.added.items()
            if is_allow(item)
            and not expected.covers(item)
            and rater.is_critical(self.compared, self._build_edit([*declared, live[position]]))
        }

    def is_critical_without(self, scope: StackScope, position: int) -> bool:
        """Return whether a missing statement's removal would be critical as the policy's only edit."""
        declared = enumerate(find_statements(self.restored), len(self.live))
        rest = [item for other, item in declared if other != position]
        return DifferenceRater(scope).is_critical(self.compared, self._build_edit(rest))

    def can_spare(self, spared: Container[int]) -> bool:
        """Return whether the revert would still undo something, and leave a policy with a statement."""
        is_undone = [position not in spared for position in (*self.added, *self.missing)]
        return any(is_undone) and not all(is_undone) and bool(self._list_written(spared))

    def spare(self, spared: Container[int]) -> Difference:
        """Return the difference whose revert leaves these added and missing statements as they are."""
        written = self._build_policy(self._list_written(spared))
        narrowed = replace(
            self.target, expected=written, whole=self.target, snapshot_change=None, unchanged_fields=()
        )
        return narrowed.with_fields(find_unequal_fields(written, self.target.live))

    def _list_written(self, spared: Container[int]) -> list[Statement]:
        statements = [*find_statements(self.target.live), *find_statements(self.restored)]
        kept = [index for index in range(len(self.live)) if index in spared or index not in self.added]
        return [statements[index] for index in (*kept, *(i for i in self.missing if i not in spared))]

    def _build_edit(self, statements: Sequence[Statement]) -> Difference:
        target = self.target
        return Difference(
            path=target.path,
            printed_path=target.printed_path,
            kind=target.kind,
            target=target.target,
            expected=self.restored,
            live=self._build_policy(statements),
        )

    def _build_policy(self, statements: Sequence[Statement]) -> Any:
        if _count_policies(self.restored):
            return _replace_statements(self.restored, statements)
        return _replace_statements(self.target.live, statements)


def _is_statement_list(value: Any) -> bool:
    """Match the value of a policy's `Statement`, which can be a finding of its own."""
    return bool(value) and all(map(is_statement, to_list(value)))


def _count_policies(value: Any) -> int:
    if _is_statement_list(value):
        return 1
    return sum(map(is_policy, iter_nodes(try_parse_json(value))))


def _replace_statements(value: Any, statements: Sequence[Statement]) -> Any:
    """Return a value, such as a policy or its JSON text, with other statements in its one policy."""
    if not _count_policies(value):
        return value
    if _is_statement_list(value):
        return list(statements)
    if isinstance(value, str):
        return json.dumps(_replace_statements(try_parse_json(value), statements))
    if is_policy(value):
        return {**value, "Statement": list(statements)}
    if isinstance(value, Mapping):
        return {name: _replace_statements(item, statements) for name, item in value.items()}
    return [_replace_statements(item, statements) for item in value]
