"""The source text of each shipped module, by its path in the repository."""

from tests.support.paths import ROOT

SOURCES = {
    str(path.relative_to(ROOT)): path.read_text(encoding="utf-8")
    for path in sorted((ROOT / "functions").rglob("*.py"))
}
