"""A rule file's change looks at only the rules that can concern each finding, and misses none of them."""

from collections.abc import Callable
from itertools import product
from unittest.mock import Mock

import pytest

from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.rules.ignore_rules import FileRule, IgnoreRule
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.responses.rule_draft import RuleFileDraft
from driftwarden.responses.rule_lookup import RuleLookup
from driftwarden.responses.rule_matching import hides_finding, matches_location
from driftwarden.responses.selection import SelectedFinding
from driftwarden.responses.stored import StoredFinding
from tests.support.scanners import make_record

Place = tuple[str, str, str]
"""A stack, a logical id and a path."""


def build_finding(place: Place, suppression: Suppression | None = None) -> SelectedFinding:
    stack, logical_id, path = place
    ref = StackRef(stack, "eu-west-1", SourceKind.CLOUDFORMATION)
    return SelectedFinding(
        stored=StoredFinding(StackId.from_ref(ref, "111122223333")),
        id="id",
        finding=None,
        details=Mock(),
        resource=make_record("Lambda::Function", {}, logical_id=logical_id),
        path=parse_path(path),
        level=SeverityLevel.LOW,
        suppression=suppression,
    )


def format_rule(place: Place, *more: str) -> list[str]:
    fields = zip(("stack", "logical_id", "path"), place, strict=True)
    return ["[[ignore]]", *(f"{name} = '{text}'" for name, text in fields), "reason = 'agreed'", *more]


def test_lookup_finds_what_trying_each_rule_finds() -> None:
    paths = ["Environment", "Environment.Variables.A", "Environment.Variables.B", "Layers", "Layers.arn"]
    patterns = [*paths, "Env*", "Environment.*.A", "Environment.Variables.*", "Layers[0]"]
    places = product(["Shop", "Sh*", "[S]hop", "Other"], ["Api", "A*", "Jobs"], patterns)
    parsed = parse_rules("\n".join(line for place in places for line in format_rule(place)))
    rules = [rule for rule in parsed if isinstance(rule, IgnoreRule)]
    lookup = RuleLookup(rules)

    # A rule that names a position has suppressed an element of the ordered list.
    by_position = next(rule for rule in rules if rule.path == ("Layers", 0))
    accepted = Suppression(kind=SuppressionKind.ACCEPTANCE)
    for path, suppression in product(paths, [None, accepted, by_position.suppression]):
        item = build_finding(("Shop", "Api", path), suppression)
        assert lookup.list_hiding(item) == [rule for rule in rules if hides_finding(rule, item)] != []
        assert {rule for rule in rules if matches_location(rule, item)} <= set(lookup.list_candidates(item))
    element = build_finding(("Shop", "Api", "Layers.arn"), by_position.suppression)
    assert by_position in lookup.list_hiding(element)


@pytest.mark.parametrize(
    "locate",
    [
        pytest.param(lambda n: (f"Shop{n}", "Api", "Timeout"), id="stacks"),
        pytest.param(lambda n: ("Shop", f"Api{n}", "Timeout"), id="resources"),
        pytest.param(lambda n: ("Shop", "Api", f"Environment.Variables.V{n}"), id="paths"),
    ],
)
def test_work_grows_with_the_findings(
    monkeypatch: pytest.MonkeyPatch, locate: Callable[[int], Place]
) -> None:
    checks = []
    for owner, name in (FileRule, "matches_stack"), (FileRule, "matches_resource"), (IgnoreRule, "__eq__"):
        checks.append(check := Mock(side_effect=getattr(owner, name)))
        monkeypatch.setattr(owner, name, lambda rule, other, check=check: check(rule, other))

    def count_checks(size: int) -> int:
        before = sum(check.call_count for check in checks)
        saved: list[str] = []
        findings = [build_finding(locate(number)) for number in range(size)]
        draft = RuleFileDraft("ignore.toml", SourceKind.CLOUDFORMATION, "", saved.append)
        for number, item in enumerate(findings):
            rule = draft.add(format_rule(locate(number), "value = 1"), "2099-01-01")
            assert draft.list_longer_rules(rule, item) == draft.list_other_values(item) == []
        draft.save()
        draft = RuleFileDraft("ignore.toml", SourceKind.CLOUDFORMATION, saved[0], saved.append)
        assert len(draft.remove(findings)) == size
        return sum(check.call_count for check in checks) - before

    assert 0 < count_checks(50) <= 10 * count_checks(5)
