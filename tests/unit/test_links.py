"""Each link in the documentation, messages, errors and help leads to a page and a heading that exist."""

import ast
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

import pytest

from scripts.generate import cli_reference
from tests.support.docs.guides import BLOCK, PAGES
from tests.support.paths import ROOT

DOCS: Final = ROOT / "docs"
SOURCE_FOLDERS: Final = ("functions", "infra", "scripts", "events", ".github", ".ci")
SOURCE_SUFFIXES: Final = {"", ".py", ".j2", ".toml", ".json", ".yml", ".yaml", ".html", ".js", ".sh"}
BUILD_FOLDERS: Final = {"node_modules", "cdk.out", "__pycache__"}
UNKNOWN: Final = "{}"
"""Stands for a part of a text that is known only at run time. A link with such a part counts as broken."""
PAGE_NAME: Final = re.compile(r"(?<![\w/.{}%-])(?:docs/[\w/.{}%-]*|[\w/.{}%-]*\.md\b)(?:#[\w{}%-]*)?")
NOT_CHECKED: Final = re.compile(
    r"https?://\S+"
    r"|\]\(\.\./[^)]*\)"  # A generator's link, which is checked on the generated page.
    r"|\b(?:predeploy|notes|tagging)\.md"  # Two output files, and a page of another project.
)
TITLE: Final = re.compile(r'(?:"([^"]+)" in )?[Tt]he (?:guide|reference) "([^"]+)"')
"""How a message names a page. The groups are a heading, which is optional, and the page's title."""


def read(path: Path) -> str:
    return path.read_text(encoding="utf-8")


def is_broken(path: Path, anchor: str) -> bool:
    """Return whether the file is missing, or has no heading from which GitHub derives the anchor."""
    if not (anchor and path.exists()):
        return not path.exists()
    headings = re.findall(r"^#+ (.*)$", BLOCK.sub("", read(path)), re.MULTILINE)
    return anchor not in (re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings)


def list_links(page: Path) -> list[tuple[Path, str]]:
    """Return the file and the anchor of each relative link and image."""
    links = re.findall(r"""(?:\]\(|src="|href=")(?!https?:)([^)"#]*)#?([^)"]*)""", BLOCK.sub("", read(page)))
    return [((page.parent / path).resolve() if path else page, anchor) for path, anchor in links]


def iter_files(folder: Path) -> Iterator[Path]:
    for path in folder.iterdir():
        if path.is_dir() and path.name not in BUILD_FOLDERS:
            yield from iter_files(path)
        elif path.is_file() and path.suffix in SOURCE_SUFFIXES and not path.name.startswith("."):
            yield path


def evaluate(node: ast.AST, constants: Mapping[str, str]) -> str:
    """Return the text that an expression builds from literals, constants, f-strings, `+` and `/`."""
    match node:
        case ast.Constant(value=str(text)):
            return text
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return constants.get(name, UNKNOWN)
        case ast.FormattedValue(value=value):
            return evaluate(value, constants)
        case ast.JoinedStr(values=parts):
            return "".join(evaluate(part, constants) for part in parts)
        case ast.BinOp(left=left, op=ast.Add() | ast.Div() as operator, right=right):
            separator = "/" if isinstance(operator, ast.Div) else ""
            return evaluate(left, constants) + separator + evaluate(right, constants)
    return UNKNOWN


def iter_texts(node: ast.AST, constants: Mapping[str, str]) -> Iterator[str]:
    """Yield each text that the code builds, but not its parts."""
    text = UNKNOWN
    if isinstance(node, (ast.Constant, ast.JoinedStr, ast.BinOp)):
        text = evaluate(node, constants)
        yield text.removeprefix(f"{UNKNOWN}/")  # A path starts with the repository's folder.
    for child in ast.iter_child_nodes(node):
        yield from (part for part in iter_texts(child, constants) if part not in text)


def find_constants(source: str) -> dict[str, str]:
    """Return the text of each variable that holds the name of a page or of its folder."""
    constants: dict[str, str] = {}
    for node in ast.walk(ast.parse(source)):
        match node:
            case (
                ast.Assign(targets=[ast.Name(id=name)], value=value)
                | ast.AnnAssign(target=ast.Name(id=name), value=ast.expr() as value)
            ):
                text = evaluate(value, constants)
                if PAGE_NAME.fullmatch(text):
                    constants[name] = text
    return constants


def list_page_names(sources: Mapping[str, str]) -> list[tuple[str, str]]:
    """Return each page that the files name, such as `docs/tutorial.md#clean-up`, after the file's name."""
    own = {
        name: find_constants(source)
        for name, source in sources.items()
        if name.endswith(".py") and ("docs" in source or ".md" in source)
    }
    shared = {name: text for constants in own.values() for name, text in constants.items() if name.isupper()}

    found: list[tuple[str, str]] = []
    for name, source in sources.items():
        texts = []
        if not name.endswith(".py"):
            texts = [source]
        elif name in own or any(constant in source for constant in shared):
            texts = re.findall(r"(?:^| )# .*", source, re.MULTILINE)
            texts += iter_texts(ast.parse(source), shared | own.get(name, {}))
        for text in texts:
            found += [(name, page.rstrip(".")) for page in PAGE_NAME.findall(NOT_CHECKED.sub("", text))]
    return found


def find_broken(names: list[tuple[str, str]]) -> list[tuple[str, str]]:
    broken = []
    for file, name in names:
        path, _, anchor = name.partition("#")
        if is_broken(ROOT / path, anchor):
            broken.append((file, name))
    return broken


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_links_resolve(page: Path) -> None:
    assert [link for link in list_links(page) if is_broken(*link)] == []


def test_index_lists_every_page() -> None:
    listed = {path for path, _ in list_links(DOCS / "README.md")}
    assert set(DOCS.rglob("*.md")) - {*listed, DOCS / "README.md"} == set()


def test_pages_that_the_code_names_exist() -> None:
    files = [path for folder in SOURCE_FOLDERS for path in iter_files(ROOT / folder)]
    files += [ROOT / "Makefile", ROOT / "pyproject.toml", DOCS / "tutorial.yaml"]

    names = list_page_names({path.relative_to(ROOT).as_posix(): read(path) for path in files})

    assert {"functions", "infra", "scripts", "Makefile"} <= {file.split("/")[0] for file, _ in names}
    assert find_broken(names) == [], "Write the page's path from the repository's folder."


@pytest.fixture(scope="module")
def messages() -> list[str]:
    """The texts of the installed package that a user may read, and that may name a page."""
    texts = [" ".join(cli_reference.render_page().partition("-->")[2].split())]
    for path in (*iter_files(ROOT / "functions"), *iter_files(ROOT / "infra/driftwarden_cdk")):
        source = read(path)
        if path.suffix == ".j2":
            texts.append(source)
        elif path.suffix == ".py" and re.search(r'docs/|guide "|reference "', source):
            tree = ast.parse(source)
            for node in ast.walk(tree):
                if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
                    node.value.value = ""  # A docstring is for someone with a clone.
            texts += iter_texts(tree, {})
    return texts


def test_no_message_names_a_path_that_the_package_lacks(messages: list[str]) -> None:
    assert [text for text in messages if re.search(r"(?<![\w/])docs/", text)] == []


def test_titles_that_messages_name_exist(messages: list[str]) -> None:
    pages = [re.findall(r"^#+ (.*)$", BLOCK.sub("", read(page)), re.MULTILINE) for page in DOCS.rglob("*.md")]
    existing = {(heading, headings[0]) for headings in pages for heading in ("", *headings)}

    named = {name for text in messages for name in TITLE.findall(text)}

    assert ("Busy accounts", "Troubleshooting") in named
    assert named - existing == set()


@pytest.mark.parametrize(
    ("source", "broken"),
    [
        ('print("See docs/tutorial.md.")', []),
        ('print("See docs/reference/rule-file.md#paths.")', []),
        ('print("See https://example.com/docs/other.md")', []),
        ('print("See docs/missing.md.")', ["docs/missing.md"]),
        ('print("See docs/tutorial.md#missing.")', ["docs/tutorial.md#missing"]),
        ('print("See tutorial.md.")', ["tutorial.md"]),
        ('print("See docs/tutorial.")', ["docs/tutorial"]),
        ("count = 1  # See docs/missing.md.", ["docs/missing.md"]),
        ('print("See docs/reference/" "rule-file.md" "#paths")', []),
        ('print("See docs/tutorial.md" "#missing")', ["docs/tutorial.md#missing"]),
        ('print("See docs/tutorial.md" + "#missing")', ["docs/tutorial.md#missing"]),
        ('page = "docs/tutorial.md"; print(f"See {page}#missing.")', ["docs/tutorial.md#missing"]),
        ('print(f"See {links.RULES}#paths.")', []),
        ('print(f"See {RULES}#missing.")', ["docs/reference/rule-file.md#missing"]),
        ('print(f"See docs/guides/{name}.md.")', ["docs/guides/{}.md"]),
        ('print("See docs/tutorial.md#{}".format(step))', ["docs/tutorial.md#{}"]),
        ('print("Hint: " + wrap("See docs/missing.md."))', ["docs/missing.md"]),
        ('path = ROOT / "docs" / "tutorial.md"', []),
        ('path = ROOT / "docs" / "missing.md"', ["docs/missing.md"]),
    ],
)
def test_wrong_link_is_found_however_it_is_built(source: str, broken: list[str]) -> None:
    names = list_page_names({"links.py": 'RULES = "docs/reference/rule-file.md"', "example.py": source})
    assert [name for _, name in find_broken(names)] == broken


def test_wrong_link_is_found_outside_python() -> None:
    names = list_page_names({"Makefile": "help:\n\t@echo 'see docs/tutorial.md and docs/missing.md'"})
    assert find_broken(names) == [("Makefile", "docs/missing.md")]
