"""Check whether a new template deploys the code that a Lambda function is running now."""

import io
import zlib
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from zipfile import BadZipFile, ZipFile

from botocore.exceptions import BotoCoreError, ClientError
from urllib3.exceptions import HTTPError

from driftwarden.core.code_check import CODE_HASH
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import get_value
from driftwarden.read.code import download_package
from driftwarden.scan.resource.code import verify_code
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner


def has_live_code(
    scanner: ResourceScanner,
    compared: ComparedResource,
    new: ResourceState,
    find_asset: Callable[[str], Path | None],
) -> bool:
    """Return whether a function's new declaration has the code that someone uploaded by hand.

    Args:
        scanner: The stack's scanner.
        compared: The scan of the deployed function.
        new: The function in the new template.
        find_asset: Returns the local source of an S3 key, or None.
    """
    if new.properties.get("Code") == compared.record.properties.get("Code"):
        return False
    try:
        source = find_asset(str(get_value(new.properties, ("Code", "S3Key"))))
        if source and source.is_dir():
            return _has_same_files(_download_code(scanner, compared.record), source)
    except BadZipFile, BotoCoreError, ClientError, DriftwardenError, HTTPError, LookupError, OSError:
        return False  # The edit is then reported as overwritten, which is the safe verdict.

    (checked,) = verify_code(scanner, [replace(compared, record=new)], {})
    check = checked.code_check
    return bool(check and check.live_hash and check.live_hash == check.expected_hash)


def _download_code(scanner: ResourceScanner, record: ResourceState) -> bytes:
    access = scanner.access
    function = access.request("lambda", "GetFunction", {"FunctionName": record.physical_id}, access.region)
    return download_package(access, function["Code"]["Location"], function["Configuration"][CODE_HASH])


def _has_same_files(package: bytes, directory: Path) -> bool:
    """Compare files, because an archive contains timestamps and so has no predictable hash."""
    files = {path.relative_to(directory).as_posix(): path for path in directory.rglob("*") if path.is_file()}
    with ZipFile(io.BytesIO(package)) as archive:
        entries = {entry.filename: entry for entry in archive.infolist() if not entry.is_dir()}
        sizes = {name: entry.file_size for name, entry in entries.items()}
        if sizes != {name: path.stat().st_size for name, path in files.items()}:
            return False
        return all(zlib.crc32(files[name].read_bytes()) == entry.CRC for name, entry in entries.items())
