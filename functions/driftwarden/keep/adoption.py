"""Check whether a new template adopts a manual edit, that is, declares its live value.

Suppose that someone changed a queue's `DelaySeconds` from 1 to 9. The new template adopts the edit if a scan
against it would accept 9 and report 1. The check uses the scanner's comparison, so `"9"` counts as 9.
"""

from __future__ import annotations

import io
import re
import zlib
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path as FilePath
from typing import Any, Final
from zipfile import BadZipFile, ZipFile

from botocore.exceptions import BotoCoreError, ClientError
from urllib3.exceptions import HTTPError

from driftwarden.compare import ComparisonContext
from driftwarden.compare.children import ChildMatcher
from driftwarden.compare.elements import get_element, replace_element
from driftwarden.compare.foreign_values import check_child
from driftwarden.compare.split import find_differences
from driftwarden.core.difference import Difference
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.findings import Kind, SuppressionKind
from driftwarden.core.model import (
    ABSENT,
    ForeignResource,
    OtherStacks,
    Path,
    Properties,
    ResourceState,
    StackRef,
)
from driftwarden.core.property_paths import get_value, iter_strings, overlaps, replace_value
from driftwarden.core.unknown_values import has_masked, has_unknown
from driftwarden.keep.changes import ResourceChange
from driftwarden.resources.spec.sdk_calls import get_lookup_type
from driftwarden.scan.read.code import download_package
from driftwarden.scan.resource.code import CODE_HASH, verify_code
from driftwarden.scan.resource.expected import ExpectedStateBuilder
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets import MASK, resolve_baseline

_DESCRIPTION: Final = ("Description",)
_CDK_DESCRIPTION: Final = re.compile(r"(from|to) \S+:.+")
"""What the CDK gives a security group rule without a description, such as `from 10.0.0.0/16:443`."""


class _WrittenResources(OtherStacks):
    """Presents the resources that a deployment writes as if another stack declared them.

    A scan already checks whether another stack's resource explains a live value, such as an added ingress
    rule. This lets `match_other_declaration` use that check for the new template's own resources.
    """

    def __init__(self, changes: Mapping[str, ResourceChange], ref: StackRef) -> None:
        self._resources: list[ForeignResource] = []
        for logical_id, change in changes.items():
            if change.record is None or change.is_untouched:
                continue
            resource = ForeignResource(
                stack=ref,
                logical_id=logical_id,
                resource_type=change.record.resource_type,
                physical_id=change.record.physical_id,
                properties=change.record.properties,
            )
            self._resources.append(resource)

    def find_by_type(self, *type_names: str) -> Iterator[ForeignResource]:
        return (record for record in self._resources if get_lookup_type(record) in type_names)


class AdoptionChecker:
    """Compares the live resources of one stack with its new template. Makes requests only for code.

    Args:
        scanner: The stack's scanner.
        changes: What the deployment does to each resource.
        find_asset: Returns the local source of an S3 key, or None.
    """

    def __init__(
        self,
        scanner: ResourceScanner,
        changes: Mapping[str, ResourceChange],
        find_asset: Callable[[str], FilePath | None],
    ) -> None:
        self._scanner = scanner
        self._find_asset = find_asset
        records = {name: change.record for name, change in changes.items() if change.record}
        self._context: ComparisonContext = replace(scanner.context, siblings=records)
        self._written = _WrittenResources(changes, scanner.state.ref)

    def is_declared(self, result: ResourceScanResult, difference: Difference, new: ResourceState) -> bool:
        """Return whether `new`, the resource's new declaration, has the live value."""
        path = difference.path
        live = result.live
        if path == (CODE_HASH,):
            return self._has_live_code(result, new)
        if live is None or difference.kind is Kind.ADDITION:
            return False

        new, _ = self._scanner.expand(replace(new, deployed_at=datetime.now(UTC)))
        value = get_element(new.resource_type, new.properties, path)
        if _can_ignore_description(value, difference):
            rule = replace_value(value, _DESCRIPTION, get_value(difference.live, _DESCRIPTION))
            new = replace(new, properties=replace_element(new.resource_type, new.properties, path, rule))

        # A value that is unknown, masked or an unresolved reference cannot be shown to equal the live one.
        is_unresolved = resolve_baseline(new, self._scanner.state, self._scanner.resolver).cause
        if has_unknown(value) or MASK in iter_strings(value):
            return False
        if is_unresolved and has_masked(value):
            return False

        # A template that matches both values, because it says nothing about the edit, does not keep it.
        before = replace_element(new.resource_type, live, path, difference.expected)
        return not self.differs(new, live, difference) and self.differs(new, before, difference)

    def match_other_declaration(self, result: ResourceScanResult, difference: Difference) -> bool | None:
        """Compare an added rule, policy or child with the written resource that declares it.

        Returns:
            Whether that resource has the live value, or None if there is no such resource.
        """
        if result.live is None or result.resolved_baseline is None:
            return None
        context = replace(self._scanner.context, other_stacks=self._written)

        addition = None
        if result.children:
            addition = result.children.additions.get(difference.path)
        if addition and addition.child:
            collection = addition.collection
            child = addition.child
            matcher = ChildMatcher(collection, result.record, self._written, context.region)
            (owner,) = matcher.find_declarations([child])
            if owner is None:
                return None
            return not has_unknown(owner.properties) and check_child(collection, child, owner, context).is_yes

        values = result.resolved_baseline.values
        for item in find_differences(result.record, values, result.live, context, include_foreign=True):
            # A matching declaration suppresses the difference. One that differs is only named as its owner.
            is_declared = item.suppression and item.suppression.kind is SuppressionKind.OTHER_STACK
            if item.path == difference.path and (is_declared or item.owner_stack):
                return bool(is_declared)
        return None

    def differs(self, new: ResourceState, live: Properties, difference: Difference) -> bool:
        """Return whether a scan of `live` against `new` reports anything at the path of a difference."""
        return overlaps(difference.path, self.list_differences(new, live))

    def list_differences(self, new: ResourceState, live: Properties) -> list[Path]:
        """Return the paths that a scan of `live` against `new` reports."""
        scanner = self._scanner
        builder = ExpectedStateBuilder(
            live=live,
            context=self._context,
            resolve=lambda record: resolve_baseline(record, scanner.state, scanner.resolver),
        )
        found = builder.build(new, builder.resolve(new)).compare(live, self._context)
        return [item.path for item in found]

    def _has_live_code(self, result: ResourceScanResult, new: ResourceState) -> bool:
        if new.properties.get("Code") == result.record.properties.get("Code"):
            return False
        try:
            source = self._find_asset(str(get_value(new.properties, ("Code", "S3Key"))))
            if source and source.is_dir():
                return _has_same_files(self._download_code(result.record), source)
        except (BadZipFile, BotoCoreError, ClientError, DriftwardenError, HTTPError, LookupError, OSError):
            return False  # The edit is then reported as overwritten, which is the safe verdict.

        (checked,) = verify_code(self._scanner, [replace(result, record=new, code_check=None)], {})
        check = checked.code_check
        return bool(check and check.live_hash and check.live_hash == check.expected_hash)

    def _download_code(self, record: ResourceState) -> bytes:
        access = self._scanner.access
        function = access.request(
            "lambda", "GetFunction", {"FunctionName": record.physical_id}, access.region
        )
        return download_package(access, function["Code"]["Location"], function["Configuration"][CODE_HASH])


def _can_ignore_description(declared: Any, edit: Difference) -> bool:
    """Return whether a declared security group rule can match an added one that has another description."""
    is_added_rule = edit.expected is ABSENT and get_value(declared, ("IpProtocol",)) is not ABSENT
    if not is_added_rule:
        return False
    if get_value(edit.live, _DESCRIPTION) in (ABSENT, ""):
        return True
    description = str(get_value(declared, _DESCRIPTION))
    return bool(_CDK_DESCRIPTION.fullmatch(description))


def _has_same_files(package: bytes, directory: FilePath) -> bool:
    """Compare files, because an archive contains timestamps and so has no predictable hash."""
    files = {path.relative_to(directory).as_posix(): path for path in directory.rglob("*") if path.is_file()}
    with ZipFile(io.BytesIO(package)) as archive:
        entries = {entry.filename: entry for entry in archive.infolist() if not entry.is_dir()}
        sizes = {name: entry.file_size for name, entry in entries.items()}
        if sizes != {name: path.stat().st_size for name, path in files.items()}:
            return False
        return all(zlib.crc32(files[name].read_bytes()) == entry.CRC for name, entry in entries.items())
