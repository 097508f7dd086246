"""The command that writes and checks the generated files."""

import lzma
from io import BytesIO
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZIP_STORED, ZipFile

import pytest
from click.testing import CliRunner

from scripts.generate import command, rule_reference


def pack(text: str, method: int = ZIP_STORED, comment: bytes = b"") -> bytes:
    buffer = BytesIO()
    with ZipFile(buffer, "w", method) as archive:
        archive.comment = comment
        archive.writestr("entry", text)
    return buffer.getvalue()


def test_every_generator_is_listed() -> None:
    modules = Path(command.__file__).parent.glob("*.py")
    generators = {path.stem for path in modules if "\ndef generate(" in path.read_text(encoding="utf-8")}
    assert generators == set(command.GENERATORS)


@pytest.mark.parametrize(
    ("name", "stored", "generated", "status"),
    [
        pytest.param("page.md", b"old", b"old", 0, id="same text"),
        pytest.param("page.md", b"old", b"new", 1, id="other text"),
        pytest.param("data.zip", pack("old"), pack("old", ZIP_DEFLATED), 0, id="other zip compression"),
        pytest.param("data.zip", pack("old"), pack("new"), 1, id="other zip entry"),
        pytest.param("data.zip", pack("old"), pack("old", comment=b"2"), 1, id="other zip comment"),
        pytest.param("data.xz", lzma.compress(b"old"), lzma.compress(b"old", preset=0), 0, id="other preset"),
        pytest.param("data.xz", lzma.compress(b"old"), lzma.compress(b"new"), 1, id="other xz content"),
    ],
)
def test_check_names_a_file_with_other_content_and_writes_nothing(
    name: str, stored: bytes, generated: bytes, status: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / name
    path.write_bytes(stored)
    monkeypatch.setattr(rule_reference, "generate", lambda: {path: generated})

    result = CliRunner().invoke(command.main, ["--check", "rule_reference"])

    assert result.exit_code == status
    assert result.output.count(f"{path} is out of date") == status
    assert path.read_bytes() == stored


def test_missing_file_is_out_of_date(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    files = {tmp_path / "page.md": b"new"}
    monkeypatch.setattr(rule_reference, "generate", lambda: files)
    assert command.find_outdated_files("rule_reference") == files
