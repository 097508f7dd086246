"""Generate the published JSON Schemas of reports, alerts, events and the approval gate's documents."""

import inspect
import re
from pathlib import Path
from typing import Final

from pydantic import BaseModel

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.versioned import VersionedModel
from driftwarden.findings.log.event import FindingEvent
from driftwarden.gate import documents
from driftwarden.gate.messages.model import RevertMessage
from driftwarden.notifications.alert.model import AlertDocument
from driftwarden.notifications.sinks.eventbridge import EventDetail
from driftwarden.reports.document import ScanReport
from driftwarden.status.document import FleetReport

DOCUMENT_MODELS: Final[dict[str, type[VersionedModel]]] = {
    "plan": documents.PlanDocument,
    "approval": documents.ApprovalRequest,
    "decision": documents.Decision,
    "result": documents.ResourceRevertResult,
    "verification": documents.Verification,
    "outcome": documents.RunOutcome,
}

_MODELS: Final[dict[str, type[BaseModel]]] = {
    "report": ScanReport,
    "alert": AlertDocument,
    "finding": EventDetail,
    "fleet": FleetReport,
    "event": FindingEvent,
    "message": RevertMessage,
    **{f"schemas/{name}": model for name, model in DOCUMENT_MODELS.items()},
}
"""By the path of the schema, relative to the model's package and without `.schema.json`."""

_SCHEMA_NAMES: Final = {
    "ExpectedFrom": "Source",
    "RefusalKind": "Kind",
    "RunOutcome": "Outcome",
    "UnreadableLocation": "UnreadableSource",
}
"""Maps class names to the names that version 1 of the schemas uses."""


def render_schema(model: type[BaseModel]) -> str:
    """Return the JSON Schema text of a model."""
    text = dumps(model.model_json_schema(by_alias=True), indent=True).decode()
    for class_name, published in _SCHEMA_NAMES.items():
        text = re.sub(rf'(["/]){class_name}"', rf'\1{published}"', text)
    return text + "\n"


def generate() -> dict[Path, bytes]:
    files = {}
    for name, model in _MODELS.items():
        package = Path(inspect.getfile(model)).parent
        files[package / f"{name}.schema.json"] = render_schema(model).encode()
    return files
