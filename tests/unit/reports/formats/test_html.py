"""The HTML report, checked in a browser if one is installed."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from driftwarden.reports.formats import FORMATS, ReportView
from tests.unit.reports.html_assertions import (
    ParsedPage,
    assert_accessible,
    assert_self_contained,
    assert_strict_csp,
)

BROWSER = shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
FLAGS = (
    "--headless --no-sandbox --disable-gpu --disable-quic --no-first-run --disable-background-networking "
    "--disable-component-update --disable-sync --enable-logging=stderr --virtual-time-budget=3000"
)


def render(*scans: ReportView) -> str:
    return FORMATS["html"](scans).decode()


def test_csp_allows_only_inline_assets(scan: ReportView) -> None:
    assert_strict_csp(ParsedPage(render(scan)))


def test_loads_no_external_resources(scan: ReportView, hostile: ReportView) -> None:
    assert_self_contained(ParsedPage(render(scan, hostile)))


def test_hostile_text_is_shown_as_text(hostile: ReportView) -> None:
    text = render(hostile)
    assert "&lt;img src=x onerror=alert(1)&gt;" in text
    assert "{{7*7}}" in text
    assert "<img" not in text
    assert text.count("</script>") == 1


def test_findings_are_sorted_and_linkable(scan: ReportView) -> None:
    page = ParsedPage(render(scan))
    rows = [a for tag, a in page.elements if tag == "tr" and "data-level" in a]
    assert [row["data-level"] for row in rows] == ["critical", "high", "medium", "low"]
    ids = [a["id"] for _, a in page.elements if a.get("id")]
    assert len(ids) == len(set(ids))
    links = {a["href"] for tag, a in page.elements if tag == "a"}
    assert {f"#{row['id']}" for row in rows} <= links


def test_uncompared_section_is_expanded(scan: ReportView) -> None:
    text = render(scan)
    assert "Db (AWS::RDS::DBInstance): readFailed; potential severity: critical" in text
    assert re.search(r"<details open>\s*<summary>Not fully compared \(1\)", text)
    assert "Nothing was compared" not in text


def test_clean_summary_requires_complete_comparison(clean: ReportView, scan: ReportView) -> None:
    assert "All 1 resources are in sync." in render(clean)
    assert "are in sync.</p>" not in render(scan).replace("; 3 resources are in sync.", "")


def test_fields_have_labels_and_cells_have_headings(scan: ReportView) -> None:
    assert_accessible(ParsedPage(render(scan)))


@pytest.mark.skipif(BROWSER is None, reason="no browser is installed")
def test_browser_runs_script_without_csp_violations(
    scan: ReportView, hostile: ReportView, tmp_path: Path
) -> None:
    file = tmp_path / "report.html"
    file.write_text(render(scan, hostile), encoding="utf-8")
    process = subprocess.run(
        [
            str(BROWSER),
            *FLAGS.split(),
            f"--user-data-dir={tmp_path / 'browser'}",
            "--dump-dom",
            file.as_uri(),
        ],
        capture_output=True,
        text=True,
        timeout=120,
        check=True,
    )
    assert "6 of 6 shown" in process.stdout
    assert '<form id="filter" aria-label' in process.stdout
    assert "CONSOLE" not in process.stderr
    assert "Content Security Policy" not in process.stderr
