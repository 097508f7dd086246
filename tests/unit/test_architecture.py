"""Source checks that the import contracts in `.importlinter` cannot express."""

import ast
import re
from collections.abc import Iterator

import pytest

from tests.support.paths import ROOT
from tests.support.sources import SOURCES

MAX_LINES = 600
EXTERNAL_NAMES = {"__version__", "read_back", "ComparisonContext", "OfflineResolver", "get_root_context"}
"""What packages export for scripts outside this repository."""


def test_modules_stay_small() -> None:
    sizes = {name: source.count("\n") for name, source in SOURCES.items()}
    assert {name: lines for name, lines in sizes.items() if lines > MAX_LINES} == {}


def test_only_the_redactor_and_parsers_create_redacted_types() -> None:
    names = "mark_redacted|Redacted|RedactedPath|RedactedResource|PrintedPath"
    creation = re.compile(rf"""\b(?:{names})\(|(?:cast|map)\(\s*"?(?:{names})\b""")
    creators = {name for name, source in SOURCES.items() if creation.search(source)}
    assert {name.removeprefix("functions/driftwarden/") for name in creators} == {
        "core/redacted.py",
        "secrets/output/findings.py",
        "secrets/output/changed_fields.py",  # Takes parts of redacted values.
        "secrets/output/shown.py",  # Hides parts of redacted values.
        "secrets/output/mask_tags.py",  # Renumbers the masks of a redacted value.
        "secrets/by_value/redact.py",
        "scan/evaluate/evaluation.py",  # Numbers the paths that redaction made equal.
        "core/formatting/paths.py",  # Parses stored paths.
        "findings/model/finding.py",  # Reads a path from the finding history.
    }


def test_names_are_imported_from_the_module_that_defines_them() -> None:
    """This finds explicit exports. mypy rejects the implicit ones."""
    paths = [
        *(path for folder in ("functions", "scripts", "tests") for path in (ROOT / folder).rglob("*.py")),
        *ROOT.glob("infra/driftwarden_cdk/**/*.py"),
    ]
    sources = {path.relative_to(ROOT): path.read_text(encoding="utf-8") for path in paths}
    exports = {
        name: ".".join(path.parent.parts[1:])
        for path, source in sources.items()
        if path.parts[0] != "tests"  # A test lists the fixtures that it imports.
        for names in re.findall(r"\n__all__ = (\[[^]]*])", source)
        for name in ast.literal_eval(names)
    }
    assert exports.keys() == EXTERNAL_NAMES

    del exports["read_back"]  # Tests call the documented API.
    imports = "|".join(rf"{package} import .*\b{name}\b" for name, package in exports.items())
    patterns = (rf"from (?:{imports})", r"import (\w+) as \1\b")
    assert [path for path, source in sources.items() if any(re.search(p, source) for p in patterns)] == []


def find_dense_lines(source: str) -> Iterator[int]:
    """Yield the lines that hide a decision in an expression, or that assign unrelated values together."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Assign) and assigns_several_values(node):
            yield node.lineno
        if isinstance(node, ast.Assign | ast.AnnAssign) and node.lineno == node.end_lineno:
            continue
        for child in ast.iter_child_nodes(node):
            if isinstance(child, ast.IfExp):
                yield child.lineno


def assigns_several_values(node: ast.Assign) -> bool:
    target = node.targets[0]
    if not (isinstance(target, ast.Tuple) and isinstance(node.value, ast.Tuple)):
        return False
    is_swap = set(map(ast.unparse, target.elts)) == set(map(ast.unparse, node.value.elts))
    return not is_swap


@pytest.mark.slow
def test_decisions_and_assignments_are_written_out() -> None:
    assert [f"{name}:{line}" for name, source in SOURCES.items() for line in find_dense_lines(source)] == []


@pytest.mark.parametrize(
    ("source", "lines"),
    [
        ("unsent.update([stack] if failed else ())", [1]),
        ("names += [name] if name else []", [1]),
        ("size = 1 if small else 2 if medium else 3", [1]),
        ("size = (\n1 if small else 2\n)", [2]),
        ("names, count = [], 0", [1]),
        ("size = 1 if small else 2", []),
        ("old, new = new, old", []),
        ("body, etag = stored", []),
    ],
)
def test_only_a_short_choice_and_a_swap_are_allowed(source: str, lines: list[int]) -> None:
    assert list(find_dense_lines(source)) == lines
