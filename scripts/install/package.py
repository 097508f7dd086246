"""Builds the single template and uploads it, as `aws cloudformation package` does."""

from __future__ import annotations

import copy
import hashlib
import json
import secrets
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import get_error_code
from driftwarden.core.errors import DriftwardenError
from driftwarden.reports.storage.s3 import AWS_ERRORS
from infra.template.names import CODE_BUCKET_PREFIX, TEMPLATE_FILE

_ROOT: Final = Path(__file__).parents[2]


@dataclass(frozen=True, slots=True)
class Package:
    """A template, and the archives that its functions and layers refer to by file name."""

    template: dict[str, Any]
    archives: Mapping[str, bytes]


def build_package(target: str) -> Package:
    """Build the single template for the target `lambda` or `local`. This takes about a minute.

    The CDK runs in a process of its own. Ctrl-C also ends its Node.js child, after which a process that has
    imported the CDK prints a traceback at exit.

    Raises:
        DriftwardenError: The build failed.
    """
    with tempfile.TemporaryDirectory(prefix="driftwarden-") as name:
        folder = Path(name)
        command = [sys.executable, "-m", "infra.template.build", name, target]
        build = subprocess.run(command, cwd=_ROOT, stderr=subprocess.PIPE, text=True, check=False)  # noqa: S603
        if build.returncode:
            raise DriftwardenError(f"The template could not be built:\n{build.stderr.strip()}")
        sys.stderr.write(build.stderr)
        archives = {path.name: path.read_bytes() for path in folder.glob("*.zip")}
        return Package(json.loads((folder / TEMPLATE_FILE).read_text(encoding="utf-8")), archives)


def select_code_bucket(clients: Clients) -> str:
    """Return the name of the region's code bucket. A new one is random, so nobody can claim it first."""
    prefix = f"{CODE_BUCKET_PREFIX}{clients.region}-"
    pages = clients.get_paginator("s3", "list_buckets").paginate(Prefix=prefix)
    return str(min(pages.search("Buckets[].Name || `[]`"), default=prefix + secrets.token_hex(12)))


def upload_package(clients: Clients, package: Package, bucket: str) -> str:
    """Create the bucket unless it exists, upload the package, and return the URL of the template."""
    s3 = clients.retrying_client("s3")
    _create_bucket(clients, bucket)
    keys = {name: _upload(clients, bucket, name, body) for name, body in package.archives.items()}

    template = copy.deepcopy(package.template)
    for resource in template["Resources"].values():
        properties = resource.get("Properties", {})
        for field in ("Code", "Content"):
            archive = properties.get(field)
            if isinstance(archive, str):
                properties[field] = {"S3Bucket": bucket, "S3Key": keys[archive]}

    body = json.dumps(template, separators=(",", ":")).encode()
    template_key = _upload(clients, bucket, "template.json", body)
    return f"{s3.meta.endpoint_url}/{bucket}/{template_key}"


def _create_bucket(clients: Clients, name: str) -> None:
    """Create the bucket unless it exists. A new bucket is private and encrypted by default."""
    s3: Any = clients.retrying_client("s3")
    options = {}
    # us-east-1 rejects its own name as a location.
    if clients.region != "us-east-1":
        options["CreateBucketConfiguration"] = {"LocationConstraint": clients.region}

    try:
        s3.head_bucket(Bucket=name, ExpectedBucketOwner=clients.account_id)
    except AWS_ERRORS as error:
        if get_error_code(error) not in ("404", "NoSuchBucket"):
            raise
        with suppress(s3.exceptions.BucketAlreadyOwnedByYou):
            s3.create_bucket(Bucket=name, **options)
        s3.get_waiter("bucket_exists").wait(Bucket=name)


def _upload(clients: Clients, bucket: str, name: str, body: bytes) -> str:
    """Store a file unless it exists, and return its key. CloudFormation updates code only for a new key."""
    s3: Any = clients.retrying_client("s3")
    key = f"{hashlib.sha256(body).hexdigest()[:32]}-{name}"
    location = {"Bucket": bucket, "ExpectedBucketOwner": clients.account_id}
    if not s3.list_objects_v2(**location, Prefix=key).get("Contents"):
        s3.put_object(**location, Key=key, Body=body)
    return key
