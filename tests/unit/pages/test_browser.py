"""The HTML pages in Chromium, at phone and desktop width. `.ci/run` installs the browser."""

import json
import shutil
import subprocess
from dataclasses import replace
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from driftwarden.cli.output.formats import FORMATS
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.lifecycle import apply_scan
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.pages.status import render_status_page
from driftwarden.reports.document import ScanReport
from driftwarden.status.document import build_fleet_report
from driftwarden.status.rows import build_row, build_unscanned_row
from tests.support.findings.events import render_hostile_history
from tests.support.reports.fixtures import FINISHED
from tests.support.reports.sample_pages import render_sample_pages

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
    const count = selector => [...page.querySelectorAll(selector)].filter(e => e.checkVisibility()).length;
    const result = {filter: !form.hidden};
    const entries = [...page.querySelectorAll(".entry")];
    // Otherwise, an entry has only an estimated height until it is painted.
    entries.forEach(e => e.style.contentVisibility = "visible");
    const boxes = entries.filter(e => e.checkVisibility()).map(e => e.getBoundingClientRect());
    result.visible = boxes.filter(box => box.bottom <= frame.height).length;
    const notice = page.querySelector("details.notice").getBoundingClientRect();
    result.noticeIsOneLineAbove = notice.height > 0 && notice.height < 40 && notice.bottom <= boxes[0].top;
    page.querySelectorAll("details").forEach(e => e.open = true);
    result.rows = count("[data-level]");
    result.overflow = [root, ...entries].filter(e => e.scrollWidth > e.clientWidth).length;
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
    page.querySelectorAll("details").forEach(e => e.open = false);
    form.elements.text.value = "orders";
    form.dispatchEvent(new Event("input"));
    return {...result, matches: count(".entry"), stacks: count("header[data-level]")};
  }));
};
</script>"""


pytestmark = [pytest.mark.slow, pytest.mark.skipif(BROWSER is None, reason="Chromium is not installed")]
FITS = {"overflow": 0, "filter": True, "idsStayWhole": True, "clipped": 0}


def measure(folder: Path, pages: list[str], sizes: list[tuple[int, int]]) -> Any:
    """Return the result of `MEASURE_FRAMES` for each size and page."""
    # Frames, because a headless window cannot be as narrow as a phone.
    frames = (
        f'<iframe src="{page}.html" width="{width}" height="{height}"></iframe>'
        for (width, height), page in product(sizes, pages)
    )
    harness = folder / "frames.html"
    harness.write_text(MEASURE_FRAMES + "".join(frames), encoding="utf-8")
    process = subprocess.run(
        [str(BROWSER), *FLAGS.split(), f"--user-data-dir={folder / 'browser'}", harness.as_uri()],
        capture_output=True,
        text=True,
        timeout=300,
        check=True,
    )
    assert "CONSOLE" not in process.stderr
    return json.loads(process.stdout.partition("<body>")[2].partition("</body>")[0])


@pytest.mark.release
def test_first_screen_has_several_entries_on_a_desktop_and_two_on_a_phone(tmp_path: Path) -> None:
    pages = render_sample_pages()
    for name, page in pages.items():
        (tmp_path / f"{name}.html").write_text(page, encoding="utf-8")
    results = measure(tmp_path, list(pages), [(1280, 800), (390, 844)])
    # The status page folds the edits of a stack after the fourth.
    for result, minimum in zip(results, (4, 6, 6, 2, 2, 2), strict=True):
        assert result["visible"] >= minimum
        assert result == result | FITS | {"noticeIsOneLineAbove": True, "matches": 1}


def test_pages_fit_and_filter_without_csp_violations(
    scan: ScanReport, hostile: ScanReport, tmp_path: Path
) -> None:
    rows = [
        build_row(
            apply_scan(
                FindingHistory(stack="Shop" * 30, region=scan.region, source=SourceKind.CDKD),
                IndexedScan(scan),
            )
        ),
        build_unscanned_row(StackId(scan.account, scan.region, hostile.stack, SourceKind.CDKD), "x" * 300),
    ]
    (tmp_path / "index.html").write_bytes(render_status_page(build_fleet_report(rows, now=FINISHED), str))
    findings = [replace(f, id=compute_finding_id(scan.stack_id, f.logical_id, "")) for f in scan.findings]
    scan = scan.model_copy(update={"findings": findings})
    (tmp_path / "report.html").write_bytes(FORMATS["html"]([scan, hostile]))
    (tmp_path / "history.html").write_bytes(render_hostile_history())
    results = measure(tmp_path, ["index", "report", "history"], [(360, 800), (1000, 800), (1280, 800)])
    for result, count in zip(results, (7, 8, 4) * 3, strict=True):
        assert result == result | FITS | {"rows": count, "matches": 2}
    assert results[0]["stacks"] == 1
