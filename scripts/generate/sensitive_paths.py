"""Generate `sensitive_paths.json`: the properties that botocore marks as sensitive in a create request."""

import json
import re
from collections.abc import Iterator
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

from botocore.model import ServiceModel
from botocore.session import Session

from driftwarden.resources.schema import store
from driftwarden.resources.schema.store import get_schema, list_known_types
from driftwarden.resources.schema.types import SchemaPath, Shape, TypeSchema

TARGET: Final = Path(store.__file__).with_name("sensitive_paths.json")

_LABEL: Final = re.compile(
    r"(?i).*(names?|descriptions?|comments?|titles?|labels?|tags|ids?|arns?|emails?|address(es)?|types?|status"
    r"|policy|policydocument|key|definition|statement|iprange|expression|pattern|filters?)"
)
"""AWS also marks personal data and labels, which identify a resource, and rules, which reviewers read."""
_RENAMED: Final = {
    "amazonmq": "mq",
    "bedrock": "bedrock-agent",
    "bedrockagentcore": "bedrock-agentcore-control",
    "cognito": "cognito-idp",
    "elasticloadbalancingv2": "elbv2",
    "kinesisfirehose": "firehose",
    "lex": "lexv2-models",
    "msk": "kafka",
    "opensearchservice": "opensearch",
}
"""botocore's name for each service that CloudFormation names differently."""
_SKIPPED: Final = "quicksight"
"""Its thousands of paths are the texts of charts."""
_MAX_DEPTH: Final = 7


def _iter_marked(api: Any, shape: Shape, path: SchemaPath, *, is_marked: bool = False) -> Iterator[str]:
    is_marked = is_marked or api.metadata.get("sensitive", False)
    if len(path) > _MAX_DEPTH or (path and _LABEL.fullmatch(path[-1])):
        return
    if api.type_name == "list":
        yield from _iter_marked(api.member, shape.element, path, is_marked=is_marked)
    elif api.type_name == "structure" and not api.is_document_type:
        # A marked structure also has flags and names, so its fields decide.
        names = {name.lower(): name for name in shape.properties}
        for member, inner in api.members.items():
            if name := names.get(member.lower()):
                yield from _iter_marked(inner, shape.get_field(name), (*path, name))
    elif api.type_name == "map":
        if (is_marked or api.value.metadata.get("sensitive")) and api.value.type_name == "string":
            yield ".".join(path)
    elif is_marked and api.type_name in ("string", "structure") and not api.metadata.get("enum"):
        yield ".".join(path)


@lru_cache(maxsize=1)
def _load_model(service: str) -> ServiceModel:
    return Session().get_service_model(service)  # A shared session keeps every model.


def _list_paths(schema: TypeSchema, service: str) -> list[str]:
    model = _load_model(service)
    noun = schema.name.split("::")[2]
    for name in (f"Create{noun}", f"Put{noun}", f"Register{noun}"):
        if name in model.operation_names and (request := model.operation_model(name).input_shape):
            return sorted(set(_iter_marked(request, schema.root, ())))
    return []


def generate() -> dict[Path, bytes]:
    services = {name.replace("-", ""): name for name in Session().get_available_services()} | _RENAMED
    del services[_SKIPPED]
    lines = []
    for schema in filter(None, map(get_schema, sorted(list_known_types()))):
        service = services.get(schema.name.split("::")[1].lower())
        if service and (paths := _list_paths(schema, service)):
            lines.append(f'  "{schema.name}": {json.dumps(paths)}')
    return {TARGET: ("{\n" + ",\n".join(lines) + "\n}\n").encode()}
