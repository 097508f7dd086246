"""Secrets that are known only by a keyed hash, or by the absence of their entry."""

from dataclasses import replace
from typing import Any
from unittest.mock import Mock, patch

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.snapshots.storage.document import MAX_SECRET_HASHES
from driftwarden.scan.snapshots.storage.secret_hashes import SecretHashes
from driftwarden.secrets.by_value.hashes import HashMatcher, hash_secret
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.findings import mask_value
from driftwarden.secrets.output.moved import mask_moved_secrets
from driftwarden.secrets.resolve.baseline import resolve_baseline
from tests.support.scanners import make_scanner, rescan_offline

KEY, SECRET = b"k" * 32, "Blue7-Harbor-Quartz-91"


def redact(value: Any, key: bytes = KEY) -> Any:
    redactor = Redactor()
    redactor.add_hashes(
        HashMatcher(key, [hash_secret(KEY, text) for text in (SECRET, f"{SECRET}-2", "48291375026")])
    )
    return redactor.redact(value)


@pytest.mark.parametrize(
    ("value", "redacted"),
    [
        (f"a{SECRET}b {SECRET}-2", "a***b ***"),
        ({SECRET: 48291375026}, {"***": "***"}),
        ("x=" + SECRET.replace("-", "%2D"), "x=***"),
        (SECRET[:-1], SECRET[:-1]),
    ],
)
def test_hashed_secret_is_found_in_any_text(value: Any, redacted: Any) -> None:
    assert redact(value) == redacted


def test_hash_is_useless_without_its_key() -> None:
    assert redact(SECRET, b"x" * 32) == SECRET


def test_oldest_hashes_are_dropped_at_the_limit() -> None:
    record = ResourceState(logical_id="A", resource_type="AWS::SQS::Queue", physical_id="a", properties={})
    scanner = make_scanner(record, (), "drift")
    scanner.resolver.redactor.add(SECRET)
    results = [
        replace(
            rescan_offline(scanner, record, {}, ScanSettings(strict=False)).compared,
            secret_values=(SECRET, "password"),
        )
    ]
    stored = tuple(hash_secret(KEY, f"{SECRET}{number}") for number in range(MAX_SECRET_HASHES))
    hashes = SecretHashes(scanner, Mock(), Mock())
    updated = hashes.update(stored, results, lambda: KEY)
    assert updated == (hash_secret(KEY, SECRET), *stored[:-1])
    assert hashes.update(updated[::-1], results, lambda: KEY) == updated[::-1]


def pairs(**values: str) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in values.items()]


@pytest.mark.parametrize(
    ("name", "declared", "live", "shown"),
    [
        (
            "Environment",
            {"Variables": {"A": "***", "B": "b", "C": "c"}},
            {"Variables": {"B": "1234", "C": "c", "D": "1234"}},
            {"Variables": {"B": "***", "C": "c", "D": "***"}},
        ),
        (
            "Environment",
            {"Variables": {"A": "***"}},
            {"Variables": {"A": "a", "B": "b"}},
            {"Variables": {"A": "***", "B": "b"}},
        ),
        ("Tags", pairs(A="***", B="b", C="c"), pairs(B="1234", C="c"), pairs(B="***", C="c")),
        ("Tags", pairs(A="***", B="b"), pairs(A="a", B="new"), pairs(A="***", B="new")),
        ("Code", {"ZipFile": "***"}, {"ImageUri": "image"}, {"ImageUri": "image"}),
    ],
)
def test_entries_are_masked_only_beside_a_missing_secret(
    name: str, declared: Any, live: Any, shown: Any
) -> None:
    record = ResourceState(
        logical_id="A", resource_type="AWS::Lambda::Function", physical_id="a", properties={name: declared}
    )
    scanner = make_scanner(record, (), "drift")
    baseline = resolve_baseline(record, scanner.state, scanner.resolver)
    baseline = mask_moved_secrets(baseline, record.resource_type, {name: live})
    assert mask_value((name,), live, baseline, record) == shown


def test_nothing_is_hashed_after_all_secrets_were_found() -> None:
    matcher = HashMatcher(KEY, [hash_secret(KEY, SECRET)])
    assert list(matcher.find_new(SECRET)) == [SECRET]
    with patch("hashlib.blake2s") as compute_hash:
        assert list(matcher.find_new(SECRET)) == []
    compute_hash.assert_not_called()
