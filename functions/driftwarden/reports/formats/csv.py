"""CSV (RFC 4180) output, protected against formula injection."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Sequence
from typing import Any, Final

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.reports.formats.rows import ReportView

COLUMNS: Final = (
    "severity",
    "stack",
    "region",
    "account",
    "logicalId",
    "type",
    "kind",
    "path",
    "stateValue",
    "awsValue",
    "reason",
    "rule",
    "controls",
    "key",
    "scannedAt",
    "physicalId",
    "consoleUrl",
)
# Characters that start a spreadsheet formula, including full-width forms (OWASP, "CSV Injection").
_FORMULA_PREFIX: Final = r"[=+\-@\t\r\n\0\uff1d\uff0b\uff0d\uff20]"
# In locales with a decimal comma, spreadsheets start a new cell at every semicolon, even inside our quotes.
_FORMULA_START: Final = re.compile(rf'^(?=\s*{_FORMULA_PREFIX})|(?<=;)(?=[\s"]*{_FORMULA_PREFIX})')
_MAX_CELL_LENGTH: Final = 32_000
"""Excel allows 32,767 characters per cell."""


def render(scans: Sequence[ReportView]) -> bytes:
    """Render one row per finding, with the byte-order mark that Excel needs to detect UTF-8."""
    text = io.StringIO(newline="")
    writer = csv.writer(text, lineterminator="\r\n")
    writer.writerow(COLUMNS)
    for scan in scans:
        for row in scan.rows:
            cells: tuple[str, ...] = (
                row.severity.value,
                row.stack,
                row.region,
                scan.account,
                row.logical_id,
                row.resource_type,
                row.kind,
                row.path,
                _format_value(row.sides, "stateValue"),
                _format_value(row.sides, "awsValue"),
                row.reason,
                row.rule,
                " ".join(row.controls),
                row.key,
                format_timestamp(scan.finished),
                row.physical_id,
                row.console_url,
            )
            writer.writerow(map(_escape_cell, cells))
    return b"\xef\xbb\xbf" + text.getvalue().encode()


def _format_value(sides: Any, name: str) -> str:
    return dumps(sides[name]).decode() if name in sides else ""


def _escape_cell(text: str) -> str:
    escaped = escape_controls(_FORMULA_START.sub("'", text))
    if len(escaped) > _MAX_CELL_LENGTH:
        escaped = f"{escaped[:_MAX_CELL_LENGTH]}... ({len(escaped):,} characters)"
    return escaped
