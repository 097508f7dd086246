"""Write the generated files, or check that they are up to date."""

import importlib
import lzma
import sys
from collections.abc import Mapping
from concurrent.futures import ProcessPoolExecutor
from io import BytesIO
from pathlib import Path
from typing import Final
from zipfile import ZipFile

import click

GENERATORS: Final = (
    "type_schemas",
    "field_coverage",
    "stored_reads",
    "editable_paths",
    "sensitive_paths",
    "iam_arns",
    "iam_access_levels",
    "aws_accounts",
    "read_patterns",
    "cli_reference",
    "rule_reference",
    "role_reference",
    "config_reference",
    "type_reference",
    "json_schemas",
    "stored_formats",
)
"""The modules of this package that generate files. Each can read the files of those before it."""


@click.command()
@click.option("--check", is_flag=True, help="Write nothing, and exit with 1 if a file is out of date.")
@click.argument("names", nargs=-1, type=click.Choice(GENERATORS))
def main(check: bool, names: tuple[str, ...]) -> None:
    """Run the named generators, or all of them."""
    selected = [name for name in GENERATORS if not names or name in names]
    if check:
        _check_files(selected)
    else:
        _write_files(selected)


def _check_files(names: list[str]) -> None:
    outdated: list[Path] = []
    for name in names:
        outdated.extend(find_outdated_files(name))

    for path in outdated:
        click.echo(f"{path} is out of date. Run `make schemas`.", err=True)
    if outdated:
        sys.exit(1)


def _write_files(names: list[str]) -> None:
    # A process caches the data files that it has read, so each generator gets a new one.
    with ProcessPoolExecutor(max_workers=1, max_tasks_per_child=1) as pool:
        for name in names:
            files = pool.submit(find_outdated_files, name).result()
            for path, content in files.items():
                path.write_bytes(content)
                click.echo(f"Wrote {path}")


def find_outdated_files(name: str) -> dict[Path, bytes]:
    """Run a generator, and return the new content of each file that is missing or differs."""
    files: Mapping[Path, bytes] = importlib.import_module(f"scripts.generate.{name}").generate()
    return {path: content for path, content in files.items() if not _has_content(path, content)}


def _has_content(path: Path, content: bytes) -> bool:
    if not path.exists():
        return False
    # Compressed bytes differ between builds of a compression library.
    return _decompress(path.read_bytes(), path.suffix) == _decompress(content, path.suffix)


def _decompress(content: bytes, suffix: str) -> object:
    if suffix == ".xz":
        return lzma.decompress(content)
    if suffix == ".zip":
        with ZipFile(BytesIO(content)) as archive:
            return archive.comment, {name: archive.read(name) for name in archive.namelist()}
    return content
