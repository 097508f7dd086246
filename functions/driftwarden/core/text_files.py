"""Reads and replaces the files that users write.

Windows PowerShell writes UTF-16, or UTF-8 with a byte order mark. Both are accepted, as is plain UTF-8.
"""

import codecs
import os
import shutil
import stat
from json import detect_encoding
from pathlib import Path

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.limits import MAX_FILE_BYTES


def decode_text(body: bytes, location: object = "") -> str:
    """Return the text without its byte order mark. Line ends are not converted.

    Raises:
        ConfigurationError: The encoding is another one. The message starts with `location` and the line.
    """
    try:
        return body.decode(detect_encoding(body)).lstrip("\ufeff")
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise ConfigurationError(f"{location}:{line}: not UTF-8 or UTF-16 text; save it as UTF-8.") from None


def read_text(path: Path, max_bytes: int = MAX_FILE_BYTES) -> str:
    """Return a file's text, like `decode_text`. Raises ConfigurationError, also if it is too large."""
    try:
        with path.open("rb") as stream:
            body = stream.read(max_bytes + 1)
    except OSError as error:
        raise ConfigurationError(f"{path}: {error.strerror}.") from error
    if len(body) > max_bytes:
        raise ConfigurationError(f"{path} is larger than the limit of {max_bytes // 2**20} MB.")
    return decode_text(body, path)


def convert_to_utf8(body: bytes) -> bytes:
    """Return the text as plain UTF-8. Undecodable bytes are returned unchanged, for the parser to report."""
    try:
        return decode_text(body).encode()
    except ConfigurationError:
        return body


def encode_like(text: str, original: bytes) -> bytes:
    """Encode the new text of a file with the encoding and the byte order mark of its `original` content."""
    if original.startswith(codecs.BOM_UTF16_BE):
        return codecs.BOM_UTF16_BE + text.encode("utf-16-be")
    return text.encode(detect_encoding(original))


def replace_text(path: Path, before: str | None, after: str) -> None:
    """Replace a file in one step, so that an interruption cannot leave half of it.

    The new text is written to `NAME.lock` first. Only one command can create that file, so two cannot
    overwrite each other's change. The encoding, the permissions and a symbolic link are kept.

    Args:
        path: The file.
        before: Its text when it was read, or None if it did not exist.
        after: Its new text.

    Raises:
        ConfigurationError: The file has changed, is read-only or locked, or cannot be written.
    """
    path = path.resolve()
    lock = path.with_name(f"{path.name}.lock")
    try:
        lock.touch(exist_ok=False)
    except FileExistsError:
        raise ConfigurationError(
            f"Another command is changing {path}. Run your command again. If no other command is running, "
            f"delete {lock}."
        ) from None
    except OSError as error:
        raise ConfigurationError(f"{path}: {error.strerror}.") from error

    try:
        _write_replacement(path, lock, before, after)
        lock.replace(path)
    except BaseException as error:
        lock.unlink(missing_ok=True)
        if isinstance(error, OSError):
            raise ConfigurationError(f"{path} was not changed: {error.strerror}.") from error
        raise


def _write_replacement(path: Path, replacement: Path, before: str | None, after: str) -> None:
    original = b""
    current = None
    if path.exists():
        original = path.read_bytes()
        current = decode_text(original, path)
        if not path.stat().st_mode & stat.S_IWUSR:  # Replacing a file needs no permission to write it.
            raise ConfigurationError(f"{path} is read-only.")
        shutil.copymode(path, replacement)
    if current != before:
        raise ConfigurationError(f"{path} changed since it was read. Run the command again.")
    with replacement.open("wb") as stream:
        stream.write(encode_like(after, original))
        stream.flush()
        os.fsync(stream.fileno())
