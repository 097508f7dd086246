"""One line of `--why`: the decision about a value, and the file in which its rule is defined.

`accepted` in JSON means that the value was checked and is fine, for whatever reason.
"""

from typing import Final, NamedTuple

from driftwarden.compare.values.string_rules import get_value_kind
from driftwarden.core.redacted import PrintedPath
from driftwarden.properties.rules.explain import PathDecision, Verdict
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.registry import find_source_file, get_declaration
from driftwarden.resources.spec.comparison import ComparisonKind, KeyedList

_SCHEMA: Final = "the registry schema"
_VALUE_RULES_ORIGIN: Final = "compare/values/equivalence.py"
"""The `PathDecision.origin` of the rules about single values, such as that "5" equals 5."""


class Explanation(NamedTuple):
    """A redacted decision. `defined_in` is where its rule is defined, or where one would be added."""

    path: PrintedPath
    verdict: Verdict
    rule: str
    defined_in: str = ""
    evidence: str = ""

    def __str__(self) -> str:
        text = f"{self.path}: {self.verdict}. {self.rule}"
        if origin := [part for part in (self.defined_in, self.evidence) if part]:
            text += f" [{': '.join(origin)}]"
        return text

    def to_json(self) -> dict[str, object]:
        """Return the object that `compare --why` prints."""
        fields = {"path": self.path, "decision": self.verdict.value, "accepted": self.verdict.is_accepted}
        optional = {"rule": self.rule, "declared": self.defined_in, "evidence": self.evidence}
        return {**fields, **{name: text for name, text in optional.items() if text}}


def build_explanation(path: PrintedPath, root: PropertyContext, decision: PathDecision) -> Explanation:
    """Add the kind of comparison to a decision, where its rule is defined, and the rule's evidence."""
    if not (decision.origin or decision.verdict is Verdict.DIFFERS):
        return Explanation(path, decision.verdict, decision.rule)

    prop = root
    for step in decision.path:
        if isinstance(step, str):
            prop = prop.get_child(step)
        else:
            prop = prop.element

    rule = decision.rule
    if comparison := _describe_comparison(prop):
        rule = f"{rule.rstrip('.')} (compared as {comparison})."
    spec = get_declaration(prop.rules.schema.name)
    if spec and prop.spec.has_comparison_rules:
        return Explanation(path, decision.verdict, rule, find_source_file(spec), prop.spec.evidence)
    return Explanation(path, decision.verdict, rule, _locate_general_rule(prop, decision))


def _describe_comparison(prop: PropertyContext) -> str:
    kind = prop.spec.kind or get_value_kind(prop)
    if isinstance(kind, KeyedList):
        return f"a list keyed by {', '.join(kind.key_fields)}"
    if kind:
        return kind.value
    if prop.shape.unordered:
        return ComparisonKind.SET.value
    return ""


def _locate_general_rule(prop: PropertyContext, decision: PathDecision) -> str:
    """Return the `Explanation.defined_in` for a property that declares no comparison rule of its own.

    The first that applies is named:
    1. What gave the value its kind: the schema, or else the rules for property names.
    2. A rule about single values. It precedes the schema, because "5" equals 5 whatever the schema says.
    3. The schema, if it says something that affects the comparison.
    4. Any other rule that decided.
    5. The type's declaration, where a rule would be added, or the schema if there is none.
    """
    shape = prop.shape
    if get_value_kind(prop):
        if shape.is_resource_reference or shape.format:
            return _SCHEMA
        return "properties/rules/name_rules.py"
    if decision.origin == _VALUE_RULES_ORIGIN:
        return decision.origin
    if prop.read_only or prop.create_only or shape.unordered or shape.has_default():
        return _SCHEMA
    if decision.origin:
        return decision.origin
    if spec := get_declaration(prop.rules.schema.name):
        return find_source_file(spec)
    return _SCHEMA
