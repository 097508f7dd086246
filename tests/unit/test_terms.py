"""Messages and help use the terms of the documentation, and the code has one name for each thing."""

import ast
import re
from collections import Counter
from collections.abc import Iterator
from typing import Final

import pytest

from scripts.generate import cli_reference, config_reference
from tests.support.paths import ROOT

RETIRED: Final = {
    "rule file": r"ignore file",
    "expected value": r"\bbaselines?\b",
    "hash": r"\b(?:keyed|sha-?256|secret's|value's) digests?\b|\bdigests? of (?:a|its|the) (?:secret|value)",
    "snapshot": r"scanner(?:'s)? captur",
    "approval gate": r"approval workflow|\b(?:the|this) gate\b",
    "revert role": r"writer role|(?<!-)\breverter\b",
    "hub account": r"deployment's account",
    "location": r"state source",
    "manually": r"\bby hand\b",
    "scanning outage": r"\blost watch\b",
    "stack update": r"\b(?:after|before|during|by) (?:an?|the) deployment\b"
    r"|(?:failed|last|running) deployment|\ba deploy\b"
    r"|deployment (?:(?:is|was) running|(?:can |may )?(?:changes|deletes|overw|replace|update))",
}
"""Patterns of retired words, by the term to use instead."""
PATTERN: Final = re.compile("|".join(RETIRED.values()), re.IGNORECASE)
EXCEPTIONS: Final = (
    "no observed-capture baseline",  # cdkd documents this line.
    "Delete it when no deployment is running",  # Finding histories store this notice.
    "Close open incidents by hand",  # A notice is deduplicated by this text.
    "serves its last deployment",  # API Gateway's term.
    "until a deployment replaces them",  # ECS's term.
)
INTERNAL: Final = (
    "acceptance", "approval gate", "change event", "control bucket", "event log", "finding history",
    r"\bgaps?\b", "hub account", "member account", "reader role", "reports bucket", "responder",
    "revert role", "severity override", "watched stack",
)  # fmt: skip
"""Patterns of terms that the architecture page defines, and that a user of the command does not know."""
RETIRED_IN_CODE: Final = {
    "cdkd_capture or undeclared_values": r"\.observed\b|observed (?:baseline|properties)",
    "snapshot": r"scanner(?:'s)?[ _]captur|snapshot(?:'s)?[ _]captur|captured_(?:at|by)\b",
    "hash": r"def _?(?:digest_(?!below)|compute_\w*digest)|\"\"\"Digests? (?:an?|each|of|the) |short digest"
    r"|(?:declaration|files|live|resource)_digest|\b(?:finding|edit|value|query)\.digest",
    "deploy": r"during_deployment|Deployment(?:Change|Snapshot)|(?:across|during|effects of) a deployment"
    r"|\ba (?:failed|running) deployment",
    "FindingView": r"\bFindingDetails\b",
    "IndexedScan or DeploySignal": r"(?:Scan|Deploy)Evidence",
}
"""Patterns of retired names and docstring phrases, by the term to use instead."""


def find_retired(text: str) -> list[str]:
    """Return the terms that the text should use."""
    for phrase in EXCEPTIONS:
        text = text.replace(phrase, "")
    return [term for term, pattern in RETIRED.items() if re.search(pattern, text, re.IGNORECASE)]


def iter_messages(source: str) -> Iterator[str]:
    """Return the string literals that have several words, without docstrings and regular expressions."""
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    values = (node.value for node in nodes if isinstance(node, ast.Constant) and node not in docstrings)
    return (text for text in values if isinstance(text, str) and " " in text and "(?" not in text)


def iter_texts() -> Iterator[tuple[str, str]]:
    """Yield each text that a user may read, after the name of its file."""
    for path in (*ROOT.glob("functions/**/*.py"), *ROOT.glob("infra/driftwarden_cdk/**/*.py")):
        if PATTERN.search(source := path.read_text(encoding="utf-8")):
            yield from ((path.name, text) for text in iter_messages(source))
    for path in ROOT.glob("functions/**/*.j2"):
        yield from ((path.name, line) for line in path.read_text(encoding="utf-8").splitlines())
    yield from (("help", line) for line in cli_reference.render_page().splitlines())
    yield from (("settings", line) for line in config_reference.render_settings().splitlines())


@pytest.mark.slow
def test_no_message_has_a_retired_term() -> None:
    assert [(name, text, terms) for name, text in iter_texts() if (terms := find_retired(text))] == []


def test_help_has_no_term_that_only_the_code_needs() -> None:
    page = " ".join(cli_reference.render_page().split())

    assert re.findall("|".join(INTERNAL), page, re.IGNORECASE) == []


@pytest.mark.parametrize(
    ("source", "terms"),
    [
        ('print(f"Add {rule} to the ignore " "file.")', ["rule file"]),
        ('reason = "a deployment overwrote the edit"', ["stack update"]),
        ('reason = "Upgrade the deployment."', []),
        ('"""Compare with the baseline."""', []),
    ],
)
def test_finds_retired_terms_only_in_messages(source: str, terms: list[str]) -> None:
    assert [term for text in iter_messages(source) for term in find_retired(text)] == terms


@pytest.fixture(scope="module")
def sources() -> dict[str, str]:
    """The text of each module of the core package and the handlers, by path."""
    paths = ROOT.glob("functions/**/*.py")
    return {str(path.relative_to(ROOT)): path.read_text(encoding="utf-8") for path in paths}


@pytest.mark.parametrize("term", RETIRED_IN_CODE)
def test_no_module_has_a_retired_name(sources: dict[str, str], term: str) -> None:
    assert [path for path, source in sources.items() if re.search(RETIRED_IN_CODE[term], source)] == []


def test_public_classes_have_different_names(sources: dict[str, str]) -> None:
    names = Counter(re.findall(r"\nclass ([A-Z]\w*)", "".join(sources.values())))

    assert {name for name, count in names.items() if count > 1} == set()


def test_each_term_is_defined_once(sources: dict[str, str]) -> None:
    page = (ROOT / "docs/contributing/architecture.md").read_text(encoding="utf-8")
    table = page.split("| Term | Meaning |")[1].partition("\n\n")[0]
    terms = re.findall(r"\n\| (\w[^|]*) \|", table)
    for block in re.findall(r"\nTerms:((?:\n[ -].*)+)", "".join(sources.values())):
        terms += re.findall(r"\n(?: {4}|- )(\w[\w -]*):", block)

    counts = Counter(term.lower() for term in terms)

    assert "capture" in counts
    assert [term for term, count in counts.items() if count > 1] == []
