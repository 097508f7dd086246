"""List generated files that are out of date, and exit with status 1 if there are any."""

from __future__ import annotations

import sys
from pathlib import Path

from driftwarden.compare.severity import access_levels
from driftwarden.fleet import report as fleet_report
from driftwarden.notifications.sinks import eventbridge
from driftwarden.remediation.approval import documents
from driftwarden.reports import document
from scripts import (
    generate_cli_reference,
    generate_config_reference,
    generate_editable_paths,
    generate_iam_access_levels,
    generate_iam_arns,
    generate_rule_reference,
    generate_schemas,
    generate_type_reference,
)

REPORT_SCHEMA = Path(document.__file__).with_name("report.schema.json")
EVENT_SCHEMA = Path(eventbridge.__file__).with_name("finding.schema.json")
FLEET_SCHEMA = Path(fleet_report.__file__).with_name("fleet.schema.json")
GATE_SCHEMAS = Path(documents.__file__).with_name("schemas")


def main() -> int:
    stale = []
    if not generate_schemas.is_up_to_date():
        stale.append(f"{generate_schemas.TARGET}: run `make schemas`")
    if not generate_iam_access_levels.is_up_to_date():
        stale.append(f"{access_levels.TABLE}: run `make schemas`")
    for path, text in (
        (generate_type_reference.TARGET, generate_type_reference.render_page()),
        (generate_rule_reference.TARGET, generate_rule_reference.render_page()),
        (generate_cli_reference.TARGET, generate_cli_reference.render_page()),
        (generate_config_reference.TARGET, generate_config_reference.render_page()),
        (generate_editable_paths.TARGET, generate_editable_paths.render_document()),
        (REPORT_SCHEMA, document.render_schema()),
        (EVENT_SCHEMA, eventbridge.render_schema()),
        (FLEET_SCHEMA, fleet_report.render_schema()),
    ):
        if text != path.read_text(encoding="utf-8"):
            stale.append(f"{path}: run `make schemas`")
    for name in documents.DOCUMENT_MODELS:
        path = GATE_SCHEMAS / f"{name}.schema.json"
        if documents.render_schema(name) != path.read_text(encoding="utf-8"):
            stale.append(f"{path}: run `make schemas`")
    if generate_iam_arns.render_document() != generate_iam_arns.TARGET.read_text(encoding="utf-8"):
        stale.append(f"{generate_iam_arns.TARGET}: run `make schemas`")
    for line in stale:
        sys.stderr.write(f"out of date: {line}\n")
    return 1 if stale else 0


if __name__ == "__main__":
    sys.exit(main())
