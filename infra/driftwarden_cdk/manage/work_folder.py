"""The folder in which the CDK runs, and the cloud assembly that it writes."""

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from driftwarden.core.errors import ConfigurationError

from ..locations import WORK_DIR


def create_work_dir() -> None:
    """Create the folder if it is missing, and keep it out of the user's repository.

    Raises:
        ConfigurationError: Its parent is read-only.
    """
    if not WORK_DIR.exists():
        _create_folder(WORK_DIR)
        (WORK_DIR / ".gitignore").write_text("*\n")


@contextmanager
def reserve_assembly(folder: Path) -> Iterator[None]:
    """Keep other commands from replacing the templates between their review and their deployment.

    Raises:
        ConfigurationError: The folder is in use, or cannot be created.
    """
    create_work_dir()
    _create_folder(folder)
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            raise ConfigurationError(
                f"Another `driftwarden deploy` or `synth` is using {folder}. Wait for it to end, or name "
                "another folder with --output."
            ) from error
        yield
    finally:
        os.close(descriptor)


def _create_folder(folder: Path) -> None:
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise ConfigurationError(
            f"Could not create {folder}: {error.strerror}. Run this in a folder that you can write to, and "
            "name the configuration file with --config."
        ) from error
