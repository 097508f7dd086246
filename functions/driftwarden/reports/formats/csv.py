"""CSV (RFC 4180) output, protected against formula injection."""

import csv
import io
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.reports.document import ScanReport
from driftwarden.reports.formats.jsonl import build_entries
from driftwarden.wording.display import SIDES

COLUMNS: Final = (
    "severity",
    "stack",
    "region",
    "account",
    "logicalId",
    "type",
    "kind",
    "path",
    "expected",
    "live",
    "reason",
    "rule",
    "controls",
    "key",
    "scannedAt",
    "physicalId",
    "consoleUrl",
    "constructPath",
    "stackSource",
    "id",
    "summary",
)
# Characters that start a spreadsheet formula, including full-width forms (OWASP, "CSV Injection").
_FORMULA_PREFIX: Final = r"[=+\-@\t\r\n\0\uff1d\uff0b\uff0d\uff20]"
# In locales with a decimal comma, spreadsheets start a new cell at every semicolon, even inside our quotes.
_FORMULA_START: Final = re.compile(rf'^(?=\s*{_FORMULA_PREFIX})|(?<=;)(?=[\s"]*{_FORMULA_PREFIX})')
_MAX_CELL_LENGTH: Final = 32_000
"""Excel allows 32,767 characters per cell."""


def render(scans: Sequence[ScanReport]) -> bytes:
    """Render one row per finding or gap."""
    return render_table(COLUMNS, (_build_cells(entry) for scan in scans for entry in build_entries(scan)))


def render_table(columns: Sequence[str], rows: Iterable[Mapping[str, str]]) -> bytes:
    """Render rows, keyed by column, with the byte-order mark that Excel needs to detect UTF-8."""
    text = io.StringIO(newline="")
    writer = csv.writer(text, lineterminator="\r\n")
    writer.writerow(columns)
    writer.writerows((_escape_cell(row.get(name, "")) for name in columns) for row in rows)
    return b"\xef\xbb\xbf" + text.getvalue().encode()


def _build_cells(entry: dict[str, Any]) -> dict[str, Any]:
    values = {name: dumps(entry[name]).decode() for name in SIDES if name in entry}
    return entry | values | {"controls": " ".join(entry.get("controls", ()))}


def _escape_cell(text: str) -> str:
    escaped = escape_controls(_FORMULA_START.sub("'", text))
    if len(escaped) > _MAX_CELL_LENGTH:
        escaped = f"{escaped[:_MAX_CELL_LENGTH]}... ({len(escaped):,} characters)"
    return escaped
