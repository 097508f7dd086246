"""Decoding and replacement of the files that users write."""

import errno
from pathlib import Path
from unittest.mock import Mock

import pytest

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.text_files import convert_to_utf8, decode_text, encode_like, replace_text

TEXT = 'owner = "Müller"\r\n'


@pytest.mark.parametrize("mark", ["", "\ufeff"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_file_is_decoded_and_rewritten_in_its_encoding(encoding: str, mark: str) -> None:
    body = (mark + TEXT).encode(encoding)
    assert (decode_text(body), convert_to_utf8(body)) == (TEXT, TEXT.encode())
    assert encode_like("b = 2", body) == f"{mark}b = 2".encode(encoding)


@pytest.mark.parametrize("body", [f"\n{TEXT}".encode("cp1252"), "\nab".encode("utf-16")[:-1]])
def test_other_encoding_is_an_error_with_the_line(body: bytes) -> None:
    with pytest.raises(ConfigurationError, match="rules:2: not UTF-8 or UTF-16"):
        decode_text(body, "rules")
    assert convert_to_utf8(body) == body


class TestReplaceText:
    @pytest.fixture
    def file(self, tmp_path: Path) -> Path:
        file = tmp_path / "ignore.toml"
        file.write_text("old")
        return file

    def test_link_and_permissions_are_kept(self, file: Path) -> None:
        file.chmod(0o640)
        link = file.with_name("link")
        link.symlink_to(file)
        replace_text(link, "old", "new")
        assert (link.is_symlink(), file.read_text(), file.stat().st_mode & 0o777) == (True, "new", 0o640)

    @pytest.mark.parametrize("before", ["older", None])
    def test_changed_file_is_not_overwritten(self, file: Path, before: str | None) -> None:
        with pytest.raises(ConfigurationError, match="changed since"):
            replace_text(file, before, "new")
        assert (file.read_text(), list(file.parent.iterdir())) == ("old", [file])

    def test_second_writer_changes_neither_the_file_nor_the_lock(self, file: Path) -> None:
        lock = file.with_name("ignore.toml.lock")
        lock.write_text("theirs")
        with pytest.raises(ConfigurationError, match="Another command"):
            replace_text(file, "old", "new")
        assert (file.read_text(), lock.read_text()) == ("old", "theirs")

    @pytest.mark.parametrize("error", [OSError(errno.ENOSPC, "No space left"), KeyboardInterrupt()])
    def test_failed_write_leaves_the_file(
        self, file: Path, monkeypatch: pytest.MonkeyPatch, error: BaseException
    ) -> None:
        monkeypatch.setattr("os.fsync", Mock(side_effect=error))
        with pytest.raises((ConfigurationError, KeyboardInterrupt)):
            replace_text(file, "old", "new")
        assert (file.read_text(), list(file.parent.iterdir())) == ("old", [file])
