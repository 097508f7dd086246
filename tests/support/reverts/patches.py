"""Apply Cloud Control patches as AWS does."""

import copy
from collections.abc import Iterable, Mapping
from functools import reduce
from operator import getitem
from typing import Any


def apply_operations(stored: Mapping[str, Any], operations: Iterable[Mapping[str, Any]]) -> dict[str, Any]:
    """Return the model that the update handler receives. Raises KeyError for a path that does not exist."""
    model = copy.deepcopy(dict(stored))
    for operation in operations:
        *parents, last = (
            part.replace("~1", "/").replace("~0", "~") for part in operation["path"].split("/")[1:]
        )
        parent: Any = reduce(getitem, parents, model)
        if operation["op"] == "remove":
            del parent[last]
        else:
            parent[last] = operation["value"]
    return model
