"""The tables of fakes, harnesses and builders in CONTRIBUTING.md match `tests/support`."""

import re

from tests.support.paths import ROOT


def test_each_row_names_what_its_files_define() -> None:
    guide = (ROOT / ".github/CONTRIBUTING.md").read_text()
    section = guide.split("\n## Choose a fake or a harness\n")[1].split("\n## ")[0]
    rows = [line.split("|") for line in section.splitlines() if line.startswith("|") and "`" in line]
    assert rows
    for _, _, names, files, *_ in rows:
        paths = [ROOT / "tests/support" / file for file in re.findall(r"`(.+?)`", files)]
        source = "\n".join(path.read_text() for path in paths)
        defined = re.findall(r"^(?:class|def) (\w+)", source, re.MULTILINE)
        assert set(re.findall(r"`(.+?)`", names)) <= set(defined), files
