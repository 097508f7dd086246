"""Compare the parts of a new template with those of the deployed stack.

Most values are compared directly. If one is secret or unknown, CloudFormation's deployed template can still
give the answer: `!Ref Password` is unchanged if both templates have it, and the deploy keeps the
parameter. cdkd stores no template, so the result is then undetermined.

CloudFormation can also return a deployed `café` as `caf?`. Such text is called lossy.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.core.model import Properties, PropertyPath, ResourceState
from driftwarden.core.unknown_values import has_unknown
from driftwarden.keep.template.declarations import DeclarationComparer
from driftwarden.keep.template.next_values import list_undetermined
from driftwarden.keep.template.traces import trace_expression
from driftwarden.predeploy.deployed import DeployedStack
from driftwarden.secrets.by_path.mask import get_nested_value
from driftwarden.state.template.evaluator import Evaluator


@dataclass(frozen=True, slots=True, kw_only=True)
class ValueComparison:
    """Whether a value changes: `CHANGED`, `UNCHANGED`, or undetermined for a reason."""

    is_changed: bool = False
    undetermined_reason: str | None = None


CHANGED: Final = ValueComparison(is_changed=True)
UNCHANGED: Final = ValueComparison()


class TemplateComparer:
    """Compares a deployed stack with the new template of `evaluator`."""

    def __init__(self, deployed: DeployedStack, evaluator: Evaluator) -> None:
        self._deployed = deployed
        self._evaluator = evaluator
        self._reasons = deployed.access.reasons

    def compare_properties(
        self, old: ResourceState, new: Any, live: Properties
    ) -> tuple[list[PropertyPath], dict[PropertyPath, str]]:
        """Return the paths that change, and the reason for each path that is undetermined.

        Args:
            old: The deployed resource.
            new: Its evaluated properties in the new template.
            live: Its live properties, which show the characters that a deployed `?` stands for.
        """
        comparer = DeclarationComparer(
            compares_text=not self._deployed.is_cdkd, has_lossy_text=old.has_lossy_text, original_texts=live
        )

        changed = []
        undetermined = {}
        for path, is_certain in comparer.iter_changes(old.properties, new):
            if is_certain:
                changed.append(path)
                continue
            comparison = self._compare_uncertain(old, path, get_nested_value(new, path))
            if comparison.is_changed:
                changed.append(path)
            elif comparison.undetermined_reason:
                undetermined[path] = comparison.undetermined_reason
        return changed, undetermined

    def compare_metadata(self, logical_id: str) -> ValueComparison:
        """Compare a resource's `Metadata`, whose change causes an update. cdkd ignores it."""
        if self._deployed.is_cdkd:
            return UNCHANGED
        old, new = self._get_sections(logical_id, "Metadata")
        return self.compare_expressions(old, new)

    def has_same_condition(self, logical_id: str) -> bool:
        """Return whether a resource's condition certainly keeps its result, even if that is unknown."""
        if self._deployed.is_cdkd:
            return False
        old, new = self._get_sections(logical_id, "Condition")
        return self.compare_expressions({"Condition": old}, {"Condition": new}) == UNCHANGED

    def compare_expressions(
        self, old: Any, new: Any, path: PropertyPath = (), record: ResourceState | None = None
    ) -> ValueComparison:
        """Compare two CloudFormation expressions at a path. For properties, `record` is their resource.

        It compares their traces. A trace is the expression and all that it reads, such as parameter values.
        """
        before = trace_expression(self._deployed.evaluator or self._evaluator, old, path)
        after = trace_expression(self._evaluator, new, path)
        if record:
            after = self._deployed.rewrite(after, record)

        if tokens := list_undetermined(after):
            return ValueComparison(undetermined_reason=str(self._reasons.explain(tokens)))
        if before == after:
            return UNCHANGED
        # CloudFormation can return `café` as `caf?`, so such a difference is not certain.
        comparer = DeclarationComparer(compares_text=True, has_lossy_text=True)
        if comparer.certainly_differ(before, after):
            return CHANGED
        return ValueComparison(undetermined_reason="CloudFormation does not return its exact deployed value")

    def _compare_uncertain(
        self, record: ResourceState, path: PropertyPath, new_value: Any
    ) -> ValueComparison:
        """Compare a property that is unknown or masked on one side, or may have lost characters."""
        if not self._deployed.is_cdkd:
            old, new = self._get_sections(record.logical_id, "Properties")
            return self.compare_expressions(old, new, path, record)
        if has_unknown(new_value):
            return ValueComparison(undetermined_reason=str(self._reasons.explain(new_value)))
        return ValueComparison(undetermined_reason="its deployed value is masked")

    def _get_sections(self, logical_id: str, key: str) -> tuple[Any, Any]:
        """Return a part of a resource's declaration in the deployed template, and in the new one."""
        old: Mapping[str, Any] = {}
        if self._deployed.evaluator:
            old = self._deployed.evaluator.template.resources.get(logical_id, {})
        new = self._evaluator.template.resources[logical_id]
        return old.get(key), new.get(key)
