"""The form of the cases in `tests/cases/comparison`."""

from typing import Any, Final, Literal

from tests.support.cases.loading import Case

_DEFAULTS: Final = {
    "logicalId": "Subject",
    "physicalId": "subject",
    "stack": "Shop",
    "region": "eu-west-1",
    "accountId": "111122223333",
}


class ComparisonCase(Case):
    """One resource, as declared and as AWS returns it.

    Attributes:
        resource: An input of `driftwarden compare --jsonl`. It can omit the id and the fields of `_DEFAULTS`.
        outcome: The expected outcome. Undeclared values alone leave it `clean`.
        changed: All top-level properties that must be reported as changed.
        undeclared: All top-level properties that must be reported as undeclared.
        secrets: Text that must not be in the result.
    """

    folder = "comparison"

    resource: dict[str, Any]
    outcome: Literal["clean", "drifted", "notCompared", "unsupported"]
    changed: frozenset[str] = frozenset()
    undeclared: frozenset[str] = frozenset()
    secrets: tuple[str, ...] = ()

    @property
    def request(self) -> dict[str, Any]:
        """The complete input of the comparison."""
        return {"id": self.name, **_DEFAULTS, **self.resource}

    @property
    def is_unedited(self) -> bool:
        return self.outcome == "clean" and not self.undeclared
