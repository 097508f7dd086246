"""In every resource type, an edit of a string is hidden only where a rule says that both are equivalent.

The sweep samples the string properties of every registry type. Set `DRIFTWARDEN_SWEEP=full` to check all of
them (about two minutes).
"""

from __future__ import annotations

import os
import random
from collections.abc import Iterator
from typing import Any

import pytest

from driftwarden.compare import ComparisonContext, compare
from driftwarden.compare.rules import PropertyContext, get_root_context, name_rules
from driftwarden.compare.values.string_rules import get_value_kind, is_case_insensitive, is_verbatim_text
from driftwarden.core.model import ResourceState
from driftwarden.resources.schema import list_known_types
from driftwarden.resources.spec.comparison import ComparisonKind
from tests.support.compare.string_properties import (
    ACCOUNT,
    EQUIVALENT_BY_KIND,
    PER_TYPE,
    REGION,
    iter_string_properties,
)

FULL = os.environ.get("DRIFTWARDEN_SWEEP") == "full"
SERVICES = sorted({name.split("::")[1] for name in list_known_types()})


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
            in (ComparisonKind.CASELESS, ComparisonKind.DNS_NAME, ComparisonKind.PROTOCOL)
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


def find_missed_edits(name: str, path: tuple[str, ...], prop: PropertyContext) -> Iterator[str]:
    for string_kind, pairs in EQUIVALENT_BY_KIND.items():
        for before, after in pairs:
            baseline, live = wrap_at_path(path, before), wrap_at_path(path, after)
            for observed in (None, baseline):
                if has_equivalence_rule(prop, string_kind, observed=observed is not None):
                    continue
                record = ResourceState(
                    logical_id="R",
                    resource_type=name,
                    physical_id="r",
                    properties=baseline,
                    cdkd_capture=observed,
                )
                context = ComparisonContext(region=REGION, account_id=ACCOUNT, siblings={"R": record})
                if not compare(record, baseline, live, context).changes:
                    yield f"{name} {'.'.join(path)}: {before!r} -> {after!r}, captured {observed is not None}"


@pytest.mark.parametrize("service", SERVICES)
def test_strings_are_normalized_only_where_a_rule_applies(service: str) -> None:
    missed: list[str] = []
    for name in sorted(list_known_types()):
        if not name.startswith(f"AWS::{service}::"):
            continue
        string_properties = list(iter_string_properties(get_root_context(name)))
        rng = random.Random(name)  # noqa: S311
        for path, prop in (
            string_properties
            if FULL
            else rng.sample(string_properties, min(PER_TYPE, len(string_properties)))
        ):
            missed.extend(find_missed_edits(name, path, prop))
    assert missed == []
