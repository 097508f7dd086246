"""State builders and a fake reference resolver."""

import dataclasses
import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.model import ABSENT, PropertyPath, ResourceState, StackState
from driftwarden.secrets.output.findings import build_finding
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.baseline import resolve_baseline
from driftwarden.secrets.resolve.fetch import Resolution
from tests.support.secrets.builders import FakeResolver, build_state


@pytest.fixture
def make_state() -> Callable[..., StackState]:
    return build_state


@pytest.fixture
def resolve_with() -> Callable[..., ResolvedBaseline]:
    def resolve(record: ResourceState, **resolutions: str | Resolution) -> ResolvedBaseline:
        table = {
            f"{{{{resolve:secretsmanager:{name}}}}}": resolution for name, resolution in resolutions.items()
        }
        return resolve_baseline(record, build_state(record), FakeResolver(table))

    return resolve


@pytest.fixture
def mask_change(resolve_with: Callable[..., ResolvedBaseline]) -> Callable[..., Finding]:
    """Build a change from the resolved baseline at `path` to `aws`, and mask it."""

    def show(
        record: ResourceState,
        path: PropertyPath,
        aws: Any = ABSENT,
        state: Any = None,
        **resolutions: str | Resolution,
    ) -> Finding:
        bound = resolve_with(record, **resolutions)
        if state is None:
            state = bound.values
            for part in path:
                state = state[part]
        return build_finding(Difference(path=path, expected=state, live=aws), bound, record)

    return show


@pytest.fixture
def dump_text() -> Callable[[Any], str]:
    """Serialize any value to a string that can be searched for secrets."""

    def text(value: Any) -> str:
        if dataclasses.is_dataclass(value) and not isinstance(value, type):
            value = {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
        return json.dumps(value, default=repr, ensure_ascii=False)

    return text
