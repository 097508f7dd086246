"""Fixtures for comparing one resource within a stack."""

from collections.abc import Callable, Mapping
from typing import Any

import pytest

from driftwarden.compare.comparison import compare
from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext, ComparisonResult
from tests.support.compare.deployed import Diff
from tests.support.scanners import make_record

ACCOUNT, REGION = "111122223333", "eu-west-1"


@pytest.fixture
def make_sibling() -> Callable[..., ResourceState]:
    """Build another resource of the stack from a type name and `ResourceState` fields."""

    def make(resource_type: str, properties: Any = None, **fields: Any) -> ResourceState:
        fields = {"logical_id": "Neighbour", "physical_id": "neighbour", **fields}
        return make_record(resource_type, properties, **fields)

    return make


@pytest.fixture
def diff() -> Diff:
    """Compare one resource: `diff(type, template, live, observed=None, neighbours=(), physical_id=...)`."""

    def run(
        resource_type: str,
        template: Mapping[str, Any],
        live: Mapping[str, Any],
        *,
        observed: Mapping[str, Any] | None = None,
        neighbours: tuple[ResourceState, ...] = (),
        physical_id: str = "subject",
    ) -> ComparisonResult:
        subject = make_record(
            resource_type, template, observed, logical_id="Subject", physical_id=physical_id
        )
        siblings = {f"N{number}": other for number, other in enumerate(neighbours)}
        context = ComparisonContext(
            region=REGION, account_id=ACCOUNT, stack="Shop", siblings={**siblings, "Subject": subject}
        )
        return compare(subject, subject.baseline, live, context)

    return run
