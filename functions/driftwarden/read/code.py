"""Download and hash the code of a Lambda function."""

import hashlib
import io
import re
import string
import threading
import zlib
from base64 import b64encode
from collections.abc import Mapping
from contextlib import closing
from datetime import UTC, datetime
from typing import Any, Final, NamedTuple
from zipfile import BadZipFile, ZipFile, ZipInfo

from botocore.awsrequest import AWSRequest
from botocore.httpsession import URLLib3Session
from botocore.utils import get_environ_proxies

from driftwarden.aws.tls import share_session_context
from driftwarden.compare.declared.lossy_text import restore_text
from driftwarden.core.errors import ValueUnavailable
from driftwarden.read.access import ReadAccess

MAX_ASSET_BYTES: Final = 250 * 2**20
"""Lambda's limit for an unzipped package."""
MAX_INLINE_BYTES: Final = 4 * 2**20
"""CloudFormation's limit for the package that it builds from `ZipFile`."""

_CHUNK_BYTES: Final = 2**18
_TIMEOUT_SECONDS: Final = 10
_HELPER_FILE: Final = re.compile(r"(?:node_modules/)?cfn-?response\b.*|package\.json")
"""CloudFormation adds its cfn-response module to inline code."""


class AssetHash(NamedTuple):
    """The hash of an S3 object in the format of `CodeSha256`, and when it was written and requested."""

    sha256: str
    written_at: datetime
    requested_at: datetime


class AssetHashes:
    """Downloads each asset once. Thread-safe. Use it for only one scan, because assets can be overwritten."""

    def __init__(self) -> None:
        self._locks: dict[str, threading.Lock] = {}
        self._hashes: dict[str, AssetHash] = {}

    def load(self, access: ReadAccess, code: Mapping[str, Any], since: datetime | None = None) -> AssetHash:
        """Return the hash of the S3 object that a `Code` property names. botocore errors propagate.

        Args:
            access: Sends the request.
            code: Has `S3Bucket`, `S3Key` and optionally `S3ObjectVersion`.
            since: Download the object again if its hash is older than this.

        Raises:
            ValueUnavailable: The object is too large.
        """
        request = {"Bucket": code["S3Bucket"], "Key": code["S3Key"]}
        if code.get("S3ObjectVersion"):
            request["VersionId"] = code["S3ObjectVersion"]
        key = repr(request)
        with self._locks.setdefault(key, threading.Lock()):
            cached = self._hashes.get(key)
            if cached is None or (since and cached.requested_at < since):
                self._hashes[key] = _hash_asset(access, request)
            return self._hashes[key]


def _hash_asset(access: ReadAccess, request: Mapping[str, Any]) -> AssetHash:
    requested_at = datetime.now(UTC)
    response = access.request("s3", "GetObject", request, access.region)
    sha256 = hashlib.sha256()
    with closing(response["Body"]) as body:
        if response["ContentLength"] > MAX_ASSET_BYTES:
            raise ValueUnavailable("the asset is larger than a Lambda package can be")
        for chunk in body.iter_chunks(_CHUNK_BYTES):
            sha256.update(chunk)
    return AssetHash(b64encode(sha256.digest()).decode(), response["LastModified"], requested_at)


def download_package(access: ReadAccess, url: str, code_hash: str) -> bytes:
    """Download a small package from the link in a GetFunction response.

    botocore and urllib3 errors propagate. They can quote the link, which is a credential.

    Raises:
        ValueUnavailable: The response is not the package with that `CodeSha256`.
    """
    request = AWSRequest("GET", url, stream_output=True).prepare()
    session = URLLib3Session(
        verify=access.clients.ca_bundle or True, proxies=get_environ_proxies(url), timeout=_TIMEOUT_SECONDS
    )
    share_session_context(session)
    with closing(session):
        response = session.send(request)
        with closing(response.raw) as body:
            package: bytes = body.read(MAX_INLINE_BYTES)
    if b64encode(hashlib.sha256(package).digest()).decode() != code_hash:
        reason = f"the download did not return the package (HTTP {response.status_code})"
        raise ValueUnavailable(reason, fixable=True)
    return package


class InlineMatch(NamedTuple):
    """A package whose only source file is the template's inline code.

    Attributes:
        files_hash: A hash of all files in the package.
        skipped_files: The names of the helper files, which were not compared.
    """

    files_hash: str
    skipped_files: list[str]


def match_inline_code(package: bytes, text: str) -> InlineMatch | None:
    """Compare a package with inline code. Return None unless its only source file is `text`."""
    try:
        with ZipFile(io.BytesIO(package)) as archive:
            entries = [entry for entry in archive.infolist() if not entry.is_dir()]
            if sum(entry.file_size for entry in entries) > MAX_INLINE_BYTES:
                return None
            files = sorted((entry.filename, _read_entry(archive, entry)) for entry in entries)
    except BadZipFile, EOFError, RuntimeError, zlib.error:
        return None

    sources = [
        content.decode(errors="replace") for name, content in files if not _HELPER_FILE.fullmatch(name)
    ]
    # CloudFormation returns a template with `?` in place of each non-ASCII character.
    expected = restore_text(text.strip(string.whitespace), sources)
    if sources != [expected]:
        return None
    return InlineMatch(
        files_hash=hashlib.sha256(repr(files).encode()).hexdigest(),
        skipped_files=[name for name, _ in files if _HELPER_FILE.fullmatch(name)],
    )


def _read_entry(archive: ZipFile, entry: ZipInfo) -> bytes:
    """Decompress no more than the stated size, which a hostile archive can understate."""
    with archive.open(entry) as file:
        return file.read(entry.file_size).strip()
