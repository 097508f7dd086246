"""Loading and saving a snapshot, its backup, its key and the hashes of its secrets."""

import json
from base64 import b64encode
from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.errors import PublishError, StateError
from driftwarden.core.findings import StackReport
from driftwarden.core.model import Acceptance, NotComparedCause, UnreadableRow
from driftwarden.core.stacks import StackId
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.findings.model.finding import FindingState
from driftwarden.findings.model.history import FindingHistory
from driftwarden.scan.resource.result import ReconciledResource
from driftwarden.scan.snapshots.reader import SnapshotReader
from driftwarden.scan.snapshots.storage.bucket_objects import SnapshotObjects
from driftwarden.scan.snapshots.storage.document import StackSnapshot
from driftwarden.scan.snapshots.storage.hash_key import HashKey
from driftwarden.scan.snapshots.storage.secret_hashes import SecretHashes
from driftwarden.scan.snapshots.store import load_memory, prepare_snapshot
from driftwarden.secrets.by_value.hashes import hash_secret
from driftwarden.storage.keys import build_history_key, build_snapshot_backup_key, build_snapshot_key
from tests.support.memory.memory_aws import build_client_error
from tests.support.reports.memory_bucket import MemoryBucket
from tests.support.scan.snapshots import QUEUE, REFERENCE, SHOP, TIMEOUT, Scan, build_finding
from tests.support.scanners import make_record

STACK = StackId.from_ref(SHOP, "111122223333")
PRIMARY, BACKUP = build_snapshot_key(STACK), build_snapshot_backup_key(STACK)
KEY = b"k" * 32
SECRET = "planted-x7Qp2Lm9"
EMPTY = StackSnapshot(id="1", stack="Shop", region="us-east-1", resources={})
OLDER = EMPTY.model_copy(update={"id": "0"})
WITH_SECRET = EMPTY.model_copy(
    update={"encrypted_key": b64encode(b"old").decode(), "secrets": (hash_secret(KEY, SECRET),)}
)


def fill_bucket(primary: Any = None, backup: Any = None) -> MemoryBucket:
    bucket = MemoryBucket()
    for key, content in ((PRIMARY, primary), (BACKUP, backup)):
        if content:
            bucket.objects[key] = content if isinstance(content, bytes) else content.to_json_bytes()
    return bucket


def load(bucket: MemoryBucket) -> SnapshotObjects:
    objects = SnapshotObjects(bucket)
    objects.load(STACK)
    return objects


def connect_kms(*, is_denied: bool = False) -> Mock:
    request = Mock(return_value={"Plaintext": KEY, "CiphertextBlob": b"new"})
    if is_denied:
        request.side_effect = build_client_error("AccessDenied")
    return Mock(retrying_client=lambda _: Mock(decrypt=request, generate_data_key=request))


def is_masked(scan: Scan, text: str) -> bool:
    return text not in str(scan.scanner.resolver.redactor.redact(text))


class TestObjects:
    @pytest.mark.parametrize(
        ("primary", "backup", "loaded", "invalid", "ending"),
        [
            (EMPTY, OLDER, EMPTY, [], ""),
            (None, OLDER, OLDER, [], ""),
            (None, None, None, [], ""),
            (b"x", OLDER, OLDER, [PRIMARY], "Its backup is used."),
            (EMPTY, b"x", EMPTY, [BACKUP], "."),
            (b"x", b"x", None, [PRIMARY, BACKUP], "as they are now."),
        ],
    )
    def test_backup_replaces_an_unusable_snapshot(
        self, primary: Any, backup: Any, loaded: Any, invalid: Any, ending: str
    ) -> None:
        objects = load(fill_bucket(primary, backup))
        assert (objects.loaded and objects.loaded.id, list(objects.invalid)) == (
            loaded and loaded.id,
            invalid,
        )
        for key in invalid:
            message = objects.preserve(key).message
            assert message.endswith(ending)
            assert ("backup is used" in message) is (loaded is OLDER)

    @pytest.mark.parametrize(
        ("backup", "is_changed", "writes"), [(EMPTY, False, 0), (None, False, 2), (EMPTY, True, 2)]
    )
    def test_only_a_change_or_a_missing_backup_is_written(
        self, monkeypatch: pytest.MonkeyPatch, backup: Any, writes: int, *, is_changed: bool
    ) -> None:
        bucket = fill_bucket(EMPTY, backup)
        objects = load(bucket)
        monkeypatch.setattr(bucket, "put", put := Mock(wraps=bucket.put))
        objects.save(OLDER if is_changed else objects.loaded_or_empty)
        assert put.call_count == writes

    def test_checksum_detects_a_changed_value(self) -> None:
        with pytest.raises(InvalidObjectError):
            StackSnapshot.parse(EMPTY.to_json_bytes().replace(b"Shop", b"Ship"))


class TestKeys:
    @pytest.mark.parametrize(("stored", "encrypted"), [(WITH_SECRET, b"old"), (EMPTY, b"new")])
    def test_key_is_generated_only_once(self, stored: StackSnapshot, encrypted: bytes) -> None:
        key = HashKey(connect_kms(), "key", load(fill_bucket(stored)))
        assert (key.plaintext, key.encrypted) == (KEY, b64encode(encrypted).decode())

    def test_there_is_no_key_without_kms(self) -> None:
        assert HashKey(connect_kms(), None, load(fill_bucket())).plaintext is None
        with pytest.raises(PublishError, match="no KMS key"):
            _ = HashKey(connect_kms(), None, load(fill_bucket(WITH_SECRET))).plaintext


class TestSecretHashes:
    LONGER = SECRET + " in a text"

    @pytest.mark.parametrize(
        ("snapshot", "key", "item", "text", "expected"),
        [
            (WITH_SECRET, KEY, Difference(path=("A",)), SECRET, True),
            (
                WITH_SECRET,
                KEY,
                Difference(path=("A",), live="another long description"),
                "another long description",
                False,
            ),
            (WITH_SECRET, None, Difference(path=("A",), live=LONGER), LONGER, True),
            (WITH_SECRET, None, Difference(path=("A",), live="shorter text"), "shorter text", False),
            (WITH_SECRET, None, Difference(path=("A", 0, SECRET)), SECRET, True),
            (WITH_SECRET, None, Difference(path=("A", LONGER)), LONGER, False),
            (EMPTY, None, Difference(path=("A",), live=LONGER), LONGER, False),
            (None, None, Difference(path=("A",), live=LONGER), LONGER, False),
        ],
    )
    def test_secret_is_masked_by_its_hash_or_else_by_its_length(
        self, snapshot: Any, key: Any, item: Difference, text: str, *, expected: bool
    ) -> None:
        scan = Scan({}, {}).report(item)
        hashes = SecretHashes(scan.scanner, fill_bucket(), connect_kms())
        hashes.load(snapshot, lambda: key)
        hashes.mask_unchecked([scan.result])
        assert is_masked(scan, text) is expected

    def test_every_long_text_is_masked_if_the_hashes_were_not_read(self) -> None:
        scan = Scan({"B": REFERENCE}, {}).report(Difference(path=("A",), live=self.LONGER))
        SecretHashes(scan.scanner, fill_bucket(), connect_kms()).mask_unchecked([scan.result])
        assert is_masked(scan, self.LONGER)

    @pytest.mark.parametrize(
        ("stored", "error", "masked", "lookups"),
        [
            (WITH_SECRET, None, True, 1),
            (EMPTY, None, False, 1),
            (None, None, False, 1),
            (None, StateError("denied"), False, 2),
        ],
    )
    def test_hashes_of_relatives_are_read_until_that_succeeds(
        self, monkeypatch: pytest.MonkeyPatch, stored: Any, error: Any, lookups: int, *, masked: bool
    ) -> None:
        list_relatives = Mock(return_value=[SHOP], side_effect=error)
        monkeypatch.setattr("driftwarden.scan.snapshots.storage.secret_hashes.list_relatives", list_relatives)
        scan = Scan({}, {})
        for _ in range(2):
            SecretHashes(scan.scanner, fill_bucket(stored), connect_kms(is_denied=not masked)).load(
                None, lambda: None
            )
        assert (is_masked(scan, SECRET), list_relatives.call_count) == (masked, lookups)

    @pytest.mark.parametrize(
        ("stored", "secret", "key", "expected"),
        [
            (["old"], SECRET, KEY, (*WITH_SECRET.secrets, "old")),
            (["old", *WITH_SECRET.secrets], SECRET, KEY, ("old", *WITH_SECRET.secrets)),
            (["old"], SECRET, None, ("old",)),
            (["old"], "no-secret-at-all", AssertionError("KMS was called"), ("old",)),
        ],
    )
    def test_only_new_secrets_change_the_stored_hashes(
        self, stored: Any, secret: str, key: Any, expected: Any
    ) -> None:
        scan = Scan({}, {}).change(secret_values=(secret,))
        scan.scanner.resolver.redactor.add_no_echo(SECRET)
        hashes = SecretHashes(scan.scanner, fill_bucket(), connect_kms())
        assert hashes.update(stored, [scan.result], Mock(side_effect=[key])) == expected


def run_store(
    bucket: MemoryBucket, scan: Scan, *findings: Any, has_history: bool = True, **options: bool
) -> tuple[ReconciledResource, StackReport]:
    history = FindingHistory.from_ref(SHOP) if has_history else None
    memory = load_memory(bucket, STACK, history, key_clients=connect_kms(), kms_key=None)
    reconciled = replace(memory, findings=findings).compare(scan.scanner, [scan.result])
    snapshot, report = prepare_snapshot(memory, reconciled, StackReport(ref=SHOP, policy=scan.scanner.policy))
    snapshot.save(**options)
    return reconciled.results[0], report


class TestStore:
    def test_next_scan_compares_with_the_saved_snapshot(self) -> None:
        bucket = fill_bucket()
        _, first = run_store(bucket, Scan({}, {"Setting": 1}))
        result, second = run_store(bucket, Scan({}, {"Setting": 2}))
        assert [item.live for item in result.differences] == [2]
        assert second.snapshot_id == first.snapshot_id != ""
        assert not second.snapshot_reset

    @pytest.mark.parametrize("stored", [EMPTY, None])
    def test_first_scan_reads_the_secrets_of_relatives(
        self, monkeypatch: pytest.MonkeyPatch, stored: Any
    ) -> None:
        monkeypatch.setattr("driftwarden.scan.snapshots.memory.read_relatives", read := Mock())
        run_store(fill_bucket(stored), Scan({}, {}))
        assert read.called is (stored is None)

    @pytest.mark.parametrize("stored", [EMPTY, None])
    def test_partial_scan_creates_no_snapshot(self, stored: Any) -> None:
        bucket = fill_bucket(stored)
        run_store(bucket, Scan({}, {}), is_partial=True)
        assert (BACKUP in bucket.objects) is (stored is not None)

    @pytest.mark.parametrize("stored", [EMPTY, None])
    def test_no_values_are_saved_during_a_deploy(self, stored: Any) -> None:
        bucket = fill_bucket(stored)
        before = dict(bucket.objects)
        run_store(bucket, Scan({}, {"Setting": 1}), keeps_values=True)
        assert bucket.objects == before

    def test_nothing_is_saved_without_the_history(self) -> None:
        bucket = fill_bucket()
        run_store(bucket, Scan({}, {}), has_history=False)
        assert bucket.objects == {}

    def test_corrupt_snapshot_is_not_overwritten_without_a_copy(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        bucket = fill_bucket(b"x")
        monkeypatch.setattr(bucket, "put", Mock(side_effect=PublishError("denied")))
        (message,) = run_store(bucket, Scan({}, {}))[1].corrupt_objects
        assert "could not be copied" in message

    @pytest.mark.parametrize(
        ("live", "is_unreadable", "names"),
        [({}, False, ["It"]), ({}, True, ["Other", "It"]), (None, False, [])],
    )
    def test_snapshot_is_kept_while_its_resource_may_exist(
        self, live: Any, names: list[str], *, is_unreadable: bool
    ) -> None:
        other = Scan(make_record(QUEUE, logical_id="Other", physical_id="other"), {}).build_snapshot()
        bucket = fill_bucket(EMPTY.model_copy(update={"resources": {"Other": other}}))
        row = UnreadableRow(
            logical_id="Other", resource_type="", cause=NotComparedCause.UNREADABLE_RECORD, reason=""
        )
        run_store(bucket, Scan({}, live, unreadable=(row,) * is_unreadable))
        assert list(load(bucket).loaded_or_empty.resources) == names

    @pytest.mark.parametrize(
        ("has_deploy", "fields", "ended"),
        [
            (True, None, {"0"}),
            (False, None, set()),
            (False, {}, {"1"}),
            (False, {"logical_id": "Other"}, set()),
            (False, {"state": FindingState.IGNORED}, set()),
        ],
    )
    def test_ended_acceptances_stay_ended_without_the_key(
        self, fields: Any, ended: Any, *, has_deploy: bool
    ) -> None:
        acceptance = Acceptance(
            id="1", path=(TIMEOUT,), accepted_by="ann", accepted_at="2025-01-01T00:00:00Z"
        )
        scan = Scan({}, {}, acceptances={"It": (acceptance,)})
        stamp = scan.describe_deployment().model_copy(update={"ended_acceptances": ("0",)})
        resources = {"It": scan.build_snapshot(deployment=stamp if has_deploy else None)}
        findings = [] if fields is None else [build_finding(**fields)]
        result, report = run_store(
            fill_bucket(WITH_SECRET.model_copy(update={"resources": resources})), scan, *findings
        )
        assert (result.memory.ended_acceptances, report.snapshot_reset, report.snapshot_id) == (
            ended,
            True,
            "",
        )


class TestReader:
    SNAPSHOT = EMPTY.model_copy(update={"resources": {"It": Scan({}, {"Setting": 1}).build_snapshot()}})

    def read(self, bucket: MemoryBucket, **options: Any) -> tuple[ReconciledResource, str]:
        warnings: list[str] = []
        scan = Scan({}, {"Setting": 2})
        reader = SnapshotReader(
            bucket=bucket, warn=warnings.append, key_clients=connect_kms(is_denied=True), **options
        )
        (result,) = reader.load(scan.scanner).compare(scan.scanner, [scan.result]).results
        return result, " ".join(warnings)

    @pytest.mark.parametrize(("primary", "backup"), [(SNAPSHOT, None), (b"x", SNAPSHOT), (None, SNAPSHOT)])
    def test_snapshot_or_its_backup_is_compared(self, primary: Any, backup: Any) -> None:
        open_events = Mock()
        result, warning = self.read(fill_bucket(primary, backup), open_events=open_events)
        assert ([item.live for item in result.differences], warning, open_events.called) == ([2], "", True)

    @pytest.mark.parametrize(
        ("primary", "text"), [(None, "does not exist"), (b"x", "is corrupt"), (WITH_SECRET, "kms:Decrypt")]
    )
    def test_warning_names_what_is_unavailable(self, primary: Any, text: str) -> None:
        assert text in self.read(fill_bucket(primary))[1]

    def test_prefetched_objects_serve_only_the_next_load(self) -> None:
        bucket, scan = fill_bucket(self.SNAPSHOT), Scan({}, {})
        reader = SnapshotReader(bucket=bucket, warn=Mock(), key_clients=connect_kms())
        reader.prefetch(STACK)
        del bucket.objects[PRIMARY]
        assert [reader.load(scan.scanner).snapshot for _ in range(2)] == [self.SNAPSHOT, None]

    def test_denied_key_is_reported_when_it_is_needed_and_not_when_it_is_prefetched(self) -> None:
        warnings: list[str] = []
        reader = SnapshotReader(
            bucket=fill_bucket(WITH_SECRET), warn=warnings.append, key_clients=connect_kms(is_denied=True)
        )
        reader.prefetch(STACK)
        memory = reader.load(Scan({}, {}).scanner)
        assert warnings == []
        assert memory.get_key() is None
        assert "kms:Decrypt" in warnings[0]

    def test_newer_snapshot_blocks_removals(self) -> None:
        newer = json.dumps(json.loads(EMPTY.to_json_bytes()) | {"schemaVersion": 99}).encode()
        assert self.read(fill_bucket(newer, EMPTY))[0].memory.removal_blocker

    def test_corrupt_history_is_named(self) -> None:
        bucket = fill_bucket(EMPTY)
        bucket.objects[build_history_key(STACK)] = b"x"
        assert "record of earlier findings" in self.read(bucket)[1]
