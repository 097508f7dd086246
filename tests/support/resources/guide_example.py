"""The resource type that the contributor's guide declares as its example."""

import sys
from collections.abc import Iterable, Iterator
from types import ModuleType
from typing import cast

import pytest

from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.resources import registry
from driftwarden.resources.spec.types import ResourceType
from tests.support.docs.guides import read_blocks

_GUIDE_EXAMPLE = "guide-example"


@pytest.fixture
def channel(monkeypatch: pytest.MonkeyPatch) -> Iterator[ResourceType]:
    """Load the guide's example as a service module and yield its type."""
    (code,) = read_blocks("docs/contributing/extending.md", "Add a resource type", "python")
    module = ModuleType("driftwarden.resources.services.ivs")
    monkeypatch.setitem(sys.modules, module.__name__, module)
    monkeypatch.setattr(registry, "list_service_modules", lambda: frozenset({"ivs"}))
    exec(compile(code, "extending.md", "exec"), vars(module))  # noqa: S102
    _clear_caches()
    yield module.CHANNEL
    _clear_caches()


def _clear_caches() -> None:
    registry._load_types.cache_clear()
    get_type_rules.cache_clear()


def parametrize_types(types: Iterable[ResourceType]) -> pytest.MarkDecorator:
    """Run a test with each type as `spec`, and with the guide's example, which must pass the same checks."""
    cases = [pytest.param(declared, id=declared.name) for declared in types]
    return pytest.mark.parametrize("spec", [*cases, _GUIDE_EXAMPLE], indirect=True)


@pytest.fixture
def spec(request: pytest.FixtureRequest) -> ResourceType:
    """Return the type of one case of `parametrize_types`."""
    if request.param == _GUIDE_EXAMPLE:
        return cast(ResourceType, request.getfixturevalue("channel"))
    return cast(ResourceType, request.param)
