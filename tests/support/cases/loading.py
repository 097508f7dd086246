"""Load the cases in `tests/cases`, and run a test for each."""

from collections.abc import Callable
from typing import Any, ClassVar, Final

import pytest
import yaml
from pydantic import BaseModel, ConfigDict
from pydantic.alias_generators import to_camel

from tests.support.paths import ROOT

_LOADER: Final[Any] = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


class Case(BaseModel):
    """The fields of every case. A file has them in camel case, and an unknown field is an error.

    Attributes:
        name: What happened, such as `cidr-host-bits`. The test's id is the file's name and this one.
        why: Why the expected result is right.
        source: The document or report that shows AWS's behaviour.
    """

    model_config = ConfigDict(alias_generator=to_camel, extra="forbid", frozen=True)
    folder: ClassVar[str]

    name: str
    why: str
    source: str = ""


def for_each_case[CaseT: Case](
    kind: type[CaseT], where: Callable[[CaseT], bool] = lambda _: True
) -> pytest.MarkDecorator:
    """Run a test with each selected case of the kind's folder as its `case`. Selecting none is an error."""
    cases = []
    for file in sorted((ROOT / "tests" / "cases" / kind.folder).glob("*.yaml")):
        for fields in yaml.load(file.read_bytes(), _LOADER):  # noqa: S506 - both loaders are safe
            case = kind.model_validate(fields)
            if where(case):
                cases.append(pytest.param(case, id=f"{file.stem}/{case.name}"))
    assert cases, f"no case of tests/cases/{kind.folder} is selected"
    return pytest.mark.parametrize("case", cases)
