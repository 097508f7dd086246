"""The HTML pages in Chromium, at phone and desktop width. `.ci/run` installs the browser."""

import json
import shutil
import subprocess
from dataclasses import replace
from itertools import product
from pathlib import Path

import pytest

from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.model import StackId
from driftwarden.findings.lifecycle import apply_scan
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.tracking.evidence import ScanEvidence
from driftwarden.fleet.report.document import build_fleet_report
from driftwarden.fleet.report.page import render_fleet_page
from driftwarden.fleet.report.rows import build_row, build_unscanned_row
from driftwarden.reports.document import ScanReport
from driftwarden.reports.formats import FORMATS
from tests.support.reports.fixtures import FINISHED

BROWSER = shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
FLAGS = (
    "--headless --no-sandbox --disable-gpu --disable-quic --no-first-run --disable-background-networking "
    "--disable-component-update --disable-sync --enable-logging=stderr --allow-file-access-from-files "
    "--disable-dev-shm-usage --dump-dom"
)
MEASURE_FRAMES = """<script>
onload = () => {
  document.body.textContent = JSON.stringify(Array.from(document.querySelectorAll("iframe"), frame => {
    const page = frame.contentDocument, root = page.documentElement, form = page.forms.filter;
    const countRows = () => [...page.querySelectorAll("[data-level]")].filter(e => e.offsetHeight).length;
    const result = {overflow: root.scrollWidth - root.clientWidth, filter: !form.hidden, rows: countRows()};
    page.querySelectorAll("td details").forEach(e => e.open = true);
    const isId = e => !e.children.length && /-[0-9a-f]{24}/.test(e.textContent);
    const ids = [...page.querySelectorAll("code, code span")].filter(isId);
    const countLines = e => {
      const range = page.createRange();
      range.selectNodeContents(e);
      return range.getClientRects().length;
    };
    result.idsStayWhole = ids.length > 0 && ids.every(e => countLines(e) <= 1);
    const blocks = [...page.querySelectorAll("code")].filter(e => getComputedStyle(e).display !== "inline");
    result.clipped = blocks.filter(e => e.scrollWidth > e.clientWidth).length;
    form.elements.text.value = "orders";
    form.dispatchEvent(new Event("input"));
    return {...result, matches: countRows()};
  }));
};
</script>"""


@pytest.mark.skipif(BROWSER is None, reason="Chromium is not installed")
def test_pages_fit_and_filter_without_csp_violations(
    scan: ScanReport, hostile: ScanReport, tmp_path: Path
) -> None:
    rows = [
        build_row(apply_scan(FindingHistory(stack="Shop" * 30, region=scan.region), ScanEvidence(scan))),
        build_unscanned_row(StackId(scan.account, scan.region, hostile.stack), "x" * 300),
    ]
    (tmp_path / "index.html").write_bytes(render_fleet_page(build_fleet_report(rows, now=FINISHED), str))
    findings = [replace(f, id=compute_finding_id(scan.stack_id, f.logical_id, "")) for f in scan.findings]
    scan = scan.model_copy(update={"findings": findings})
    (tmp_path / "report.html").write_bytes(FORMATS["html"]([scan, hostile]))
    # Frames, because a headless window cannot be as narrow as a phone.
    frames = (
        f'<iframe src="{page}.html" width="{width}" height="800"></iframe>'
        for width, page in product((360, 1000, 1280), ("index", "report"))
    )
    harness = tmp_path / "frames.html"
    harness.write_text(MEASURE_FRAMES + "".join(frames), encoding="utf-8")
    process = subprocess.run(
        [str(BROWSER), *FLAGS.split(), f"--user-data-dir={tmp_path / 'browser'}", harness.as_uri()],
        capture_output=True,
        text=True,
        timeout=300,
        check=True,
    )
    assert "CONSOLE" not in process.stderr
    assert json.loads(process.stdout.partition("<body>")[2].partition("</body>")[0]) == 3 * [
        {"overflow": 0, "filter": True, "rows": 8, "idsStayWhole": True, "clipped": 0, "matches": 2},
        {"overflow": 0, "filter": True, "rows": 6, "idsStayWhole": True, "clipped": 0, "matches": 2},
    ]
