"""In every resource type, an edit of a string is hidden only where a rule says that both are equivalent.

The sweep samples the string properties of every registry type. Set `DRIFTWARDEN_SWEEP=full` to check all of
them (about two minutes). It skips the edits for which the product has a rule, so the other tests limit those
rules.
"""

import os
import random
from collections.abc import Iterator
from functools import cache
from itertools import product
from typing import Any

import pytest

from driftwarden.compare.comparison import compare
from driftwarden.compare.values.string_rules import get_value_kind, is_case_insensitive, is_verbatim_text
from driftwarden.core.model import ResourceState
from driftwarden.properties.rules import name_rules
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.resources.schema.store import list_known_types
from driftwarden.resources.spec.comparison import ComparisonKind
from tests.support.compare.string_properties import (
    ACCOUNT,
    EQUIVALENT_BY_KIND,
    PER_TYPE,
    REGION,
    iter_string_properties,
)
from tests.support.sweeps import build_type_cases

FULL = os.environ.get("DRIFTWARDEN_SWEEP") == "full"
NEVER_COMPARED = {("AWS::CodeDeploy::DeploymentGroup", "Deployment")}
"""A template names the first release there, and AWS returns the latest."""


def wrap_at_path(path: tuple[str, ...], text: str) -> Any:
    """Build the smallest value that has `text` at `path`."""
    if not path:
        return text
    inner = wrap_at_path(path[1:], text)
    return [inner] if path[0] == "*" else {path[0]: inner}


def has_equivalence_rule(prop: PropertyContext, string_kind: ComparisonKind | str, *, observed: bool) -> bool:
    pattern = prop.schema_path
    if not observed and any(
        pattern[:end] in prop.rules.schema.transforms for end in range(1, len(pattern) + 1)
    ):
        return True
    if string_kind == "case":
        header = not name_rules.HEADER_LISTS.isdisjoint(pattern[-3:])
        return (
            header
            or is_case_insensitive(prop)
            or (prop.create_only and not observed)
            or get_value_kind(prop)
            in (
                ComparisonKind.CASELESS,
                ComparisonKind.ENUM,
                ComparisonKind.DNS_NAME,
                ComparisonKind.PROTOCOL,
            )
        )
    if string_kind == "json":
        kept = is_verbatim_text(prop) and not prop.accepts_object_or_string
        return not kept and (not prop.is_free_form or prop.is_document)
    if string_kind == "version":
        return prop.spec.kind is ComparisonKind.VERSION or prop.name.endswith("EngineVersion")
    kept = string_kind in (
        ComparisonKind.ASSIGNMENTS,
        ComparisonKind.UNITS,
        ComparisonKind.URL,
        ComparisonKind.CUSTOM_NAME,
        ComparisonKind.PROTOCOL,
        ComparisonKind.DNS_NAME,
    )
    return get_value_kind(prop) is string_kind and (kept or not observed)


def is_hidden(name: str, path: tuple[str, ...], pair: tuple[str, str], *, is_captured: bool) -> bool:
    """Return whether the edit of a property from the first string to the second is no difference."""
    baseline, live = (wrap_at_path(path, text) for text in pair)
    capture = baseline if is_captured else None
    record = ResourceState(
        logical_id="R", resource_type=name, physical_id="r", properties=baseline, cdkd_capture=capture
    )
    context = ComparisonContext(region=REGION, account_id=ACCOUNT, siblings={"R": record})
    return not compare(record, baseline, live, context).changes


def find_missed_edits(name: str, path: tuple[str, ...], prop: PropertyContext) -> Iterator[str]:
    for (string_kind, pairs), is_captured in product(EQUIVALENT_BY_KIND.items(), (False, True)):
        if has_equivalence_rule(prop, string_kind, observed=is_captured):
            continue
        for pair in pairs:
            if is_hidden(name, path, pair, is_captured=is_captured):
                yield f"{name} {'.'.join(path)}: {pair}, captured {is_captured}"


@cache
def sample_properties(name: str) -> list[tuple[tuple[str, ...], PropertyContext]]:
    properties = [
        (path, prop)
        for path, prop in iter_string_properties(get_root_context(name))
        if (name, path[0]) not in NEVER_COMPARED
    ]
    if FULL:
        return properties
    return random.Random(name).sample(properties, min(PER_TYPE, len(properties)))  # noqa: S311


@pytest.mark.parametrize("name", build_type_cases(list_known_types()))
def test_strings_are_normalized_only_where_a_rule_applies(name: str) -> None:
    missed: list[str] = []
    for path, prop in sample_properties(name):
        missed.extend(find_missed_edits(name, path, prop))
    assert missed == []


@pytest.mark.parametrize(
    ("name", "path", "kinds"),
    [
        ("Lambda::Function", "Description", set()),
        ("Lambda::Function", "Environment.Variables.ROLE_ARN", set()),
        ("SSM::Parameter", "Value", set()),
        ("SQS::Queue", "Tags.*.Value", set()),
        ("Lambda::Function", "Role", {ComparisonKind.RESOURCE}),
        ("EC2::Subnet", "CidrBlock", {ComparisonKind.NETWORK}),
        ("Events::Rule", "ScheduleExpression", {ComparisonKind.SCHEDULE}),
        ("Lambda::Permission", "Principal", {ComparisonKind.PRINCIPAL}),
        ("ECS::TaskDefinition", "Cpu", {ComparisonKind.UNITS}),
        ("RDS::DBInstance", "EngineVersion", {"version"}),
    ],
)
def test_known_property_hides_only_the_edits_of_its_kind(name: str, path: str, kinds: set[str]) -> None:
    hidden = set()
    for string_kind, pairs in EQUIVALENT_BY_KIND.items():
        if any(is_hidden(f"AWS::{name}", tuple(path.split(".")), pair, is_captured=False) for pair in pairs):
            hidden.add(string_kind)
    # Whether case and the layout of JSON count depends on more than the kind.
    if kinds:
        hidden -= {"case", "json"}
    assert hidden == kinds


@pytest.mark.release
def test_rules_exempt_only_a_part_of_the_sweep() -> None:
    """Most strings can hold JSON. Of the others, many are enums or name a resource, and few have a format."""
    limits = {"json": 0.95, "case": 0.45, ComparisonKind.RESOURCE: 0.3}
    properties = [prop for name in list_known_types() for _, prop in sample_properties(name)]
    assert len(properties) > 1_000
    for string_kind, is_captured in product(EQUIVALENT_BY_KIND, (False, True)):
        exempt = sum(has_equivalence_rule(prop, string_kind, observed=is_captured) for prop in properties)
        assert exempt <= limits.get(string_kind, 0.06) * len(properties), string_kind
