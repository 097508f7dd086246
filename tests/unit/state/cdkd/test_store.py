"""Listing, loading and saving records of both layouts."""

import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from typing import Any

import orjson
import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import LockHeld, StateConflict, StateError, StateNotFound, StateUnreadable
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.state.cdkd.schema import UNKNOWN_REGION
from driftwarden.state.cdkd.store import StateStore
from driftwarden.state.lock import LockOperation
from tests.support import clock
from tests.support.state.bucket import Put, S3FaultInjector

pytestmark = pytest.mark.slow

BUCKET = "cdkd-state-123456789012"
SHOP = StackRef("Shop", "us-east-1", SourceKind.CDKD)
REGIONAL_KEY = "Shop/us-east-1/state.json"
LEGACY_KEY = "Shop/state.json"


def read_json(s3: Any, key: str) -> Any:
    return orjson.loads(s3.get_object(Bucket=BUCKET, Key=f"cdkd/{key}")["Body"].read())


def list_keys(s3: Any) -> list[str]:
    return [entry["Key"] for entry in s3.list_objects_v2(Bucket=BUCKET).get("Contents", ())]


class TestListing:
    def test_both_layouts_are_listed_in_order_of_name_and_region(self, store: StateStore, put: Put) -> None:
        put("Web/us-east-1/state.json")
        put("Web/eu-west-1/state.json")
        put("App~Child/us-east-1/state.json")
        put("Old/state.json", region="ap-south-1")
        assert store.list_stacks() == (
            StackRef("App~Child", "us-east-1", SourceKind.CDKD),
            StackRef("Old", "ap-south-1", SourceKind.CDKD),
            StackRef("Web", "eu-west-1", SourceKind.CDKD),
            StackRef("Web", "us-east-1", SourceKind.CDKD),
        )

    @pytest.mark.parametrize(
        "key",
        [
            "cdkd/Shop/us-east-1/lock.json",
            "cdkd/Shop/us-east-1/rollback-journal.json",
            "cdkd/Shop/us-east-1/create-tokens.json",
            "cdkd/Shop/us-east-1/deployments/1.json",
            "cdkd/Shop/us-east-1/deployments/state.json",
            "cdkd/_index/us-east-1/exports.json",
            "cdkd/_index/us-east-1/state.json",
            "cdkd/state.json",
            "cdkd//state.json",
            "cdkd-bootstrap/us-east-1/state.json",
            "custom-resource-responses/abc/state.json",
            "other/Shop/us-east-1/state.json",
        ],
    )
    def test_other_cdkd_files_are_ignored(self, store: StateStore, s3: Any, key: str) -> None:
        s3.put_object(Bucket=BUCKET, Key=key, Body=b"{}")
        assert store.list_stacks() == ()

    def test_a_prefix_may_be_any_path(self, clients: Clients, s3: Any) -> None:
        s3.put_object(Bucket=BUCKET, Key="team/a/Shop/us-east-1/state.json", Body=b"{}")
        assert StateStore(clients, prefix="/team/a/").list_stacks() == (SHOP,)
        assert StateStore(clients, prefix="team").list_stacks() == ()

    def test_listing_is_paginated(
        self,
        store: StateStore,
        put: Put,
        calls: list[tuple[str, dict[str, Any]]],
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        monkeypatch.setenv("MOTO_S3_DEFAULT_MAX_KEYS", "100")
        for number in range(101):
            put(f"Stack{number:04}/us-east-1/state.json", b"{}")
        assert len(store.list_stacks()) == 101
        assert [name for name, _ in calls].count("ListObjectsV2") == 2

    def test_a_legacy_record_that_was_migrated_is_one_stack(self, store: StateStore, put: Put) -> None:
        put(REGIONAL_KEY)
        put(LEGACY_KEY, region="us-east-1")
        assert store.list_stacks() == (SHOP,)

    def test_migrated_state_hides_legacy_state_without_region(self, store: StateStore, put: Put) -> None:
        put(REGIONAL_KEY)
        put(LEGACY_KEY)
        assert store.list_stacks() == (SHOP,)

    @pytest.mark.parametrize(
        "body", [b"{", b'{"version": 20, "region": "us-east-1"}', b"{}", b'{"region": 5}']
    )
    def test_legacy_state_without_region_is_listed(self, store: StateStore, put: Put, body: bytes) -> None:
        put(LEGACY_KEY, body)
        assert store.list_stacks() == (StackRef("Shop", "", SourceKind.CDKD),)

    def test_names_with_control_characters_survive_the_listing(self, store: StateStore, put: Put) -> None:
        put("Sh\x1b[31mop\n/us-east-1/state.json")
        # moto cannot write such a key into the XML of a NoSuchKey error, so the acceptances must exist.
        acceptances = {"schemaVersion": 2, "stackArn": "", "resources": {}}
        put("_driftwarden/acceptances/Sh\x1b[31mop\n/us-east-1.json", acceptances)
        (ref,) = store.list_stacks()
        assert ref.name == "Sh\x1b[31mop\n"
        assert store.load(ref).ref == ref


class TestLoading:
    def test_origin_identifies_object_version(self, store: StateStore, s3: Any, put: Put) -> None:
        s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        put(REGIONAL_KEY)
        head = s3.head_object(Bucket=BUCKET, Key=f"cdkd/{REGIONAL_KEY}")
        origin = store.load(SHOP).origin
        assert (origin.bucket, origin.key, origin.etag) == (BUCKET, f"cdkd/{REGIONAL_KEY}", head["ETag"])
        assert origin.version_id == head["VersionId"]
        assert origin.last_modified == head["LastModified"].isoformat().replace("+00:00", "Z")

    def test_missing_state_error_includes_s3_uri(self, store: StateStore) -> None:
        with pytest.raises(
            StateNotFound, match=r"Shop \(us-east-1\) \(s3://.*/cdkd/Shop/us-east-1/state.json\)"
        ):
            store.load(SHOP)

    def test_a_legacy_record_of_the_wanted_region_is_read(self, store: StateStore, put: Put) -> None:
        put(LEGACY_KEY, region="us-east-1")
        state = store.load(SHOP)
        assert (state.ref, state.origin.key) == (SHOP, f"cdkd/{LEGACY_KEY}")

    def test_a_legacy_record_of_another_region_is_not_this_stack(self, store: StateStore, put: Put) -> None:
        put(LEGACY_KEY, region="eu-west-1")
        with pytest.raises(StateNotFound):
            store.load(SHOP)

    @pytest.mark.parametrize("region", ["us-east-1", ""])
    def test_a_legacy_record_without_a_region_asks_for_a_deploy(
        self, store: StateStore, put: Put, region: str
    ) -> None:
        put(LEGACY_KEY)
        with pytest.raises(StateUnreadable, match="cdkd migrates the record"):
            store.load(StackRef("Shop", region, SourceKind.CDKD))

    def test_the_key_of_the_current_layout_wins(self, store: StateStore, put: Put) -> None:
        put(REGIONAL_KEY, version=9)
        put(LEGACY_KEY, version=1, region="us-east-1")
        assert store.load(SHOP).version == 9

    @pytest.mark.parametrize("body", [b"{", b'{"version": 20}', b"[]"])
    def test_an_unreadable_record_is_an_error_in_either_layout(
        self, store: StateStore, put: Put, body: bytes
    ) -> None:
        put(REGIONAL_KEY, body)
        put("Old/state.json", body)
        for ref in store.list_stacks():
            with pytest.raises(StateUnreadable):
                store.load(ref)

    def test_unknown_fields_are_preserved(self, store: StateStore, put: Put) -> None:
        document = {"version": 8, "resources": {"Q": 5}, "future": {"deep": [1, None]}}
        put(REGIONAL_KEY, document)
        assert store.load_document(SHOP) == document
        assert [row.logical_id for row in store.load(SHOP).unreadable] == ["Q"]

    def test_stacks_load_concurrently(self, clients: Clients, s3: Any, put: Put) -> None:
        names = [f"Stack{number}" for number in range(40)]
        for name in names:
            put(f"{name}/us-east-1/state.json", stackName=name)
        store = StateStore(clients)
        with ThreadPoolExecutor(16) as pool:
            states = list(
                pool.map(lambda name: store.load(StackRef(name, "us-east-1", SourceKind.CDKD)), names)
            )
        assert [state.ref.name for state in states] == names


class TestAncestors:
    CHILD = StackRef("Shop~A~B", "us-east-1", SourceKind.CDKD)

    def put_nested_stacks(self, put: Put, **root: Any) -> None:
        put("Shop~A~B/us-east-1/state.json", parentStack="Shop~A", parentRegion="us-east-1")
        put("Shop~A/us-east-1/state.json", parentStack="Shop", parentRegion="us-east-1")
        put(REGIONAL_KEY, **root)

    def test_foreign_regions_are_inherited(self, store: StateStore, put: Put) -> None:
        self.put_nested_stacks(
            put, imports=[{"sourceStack": "Net", "sourceRegion": "eu-west-1", "exportName": "v"}]
        )
        state = store.load(self.CHILD)
        assert state.foreign_regions == {"eu-west-1"}
        assert (state.parent, state.warnings) == (StackRef("Shop~A", "us-east-1", SourceKind.CDKD), ())

    def test_local_ancestors_add_no_foreign_region(self, store: StateStore, put: Put) -> None:
        self.put_nested_stacks(
            put, imports=[{"sourceStack": "Net", "sourceRegion": "us-east-1", "exportName": "v"}]
        )
        assert store.load(self.CHILD).foreign_regions == frozenset()

    def test_parent_region_is_inherited(self, store: StateStore, put: Put) -> None:
        put("Shop~A/us-east-1/state.json", parentStack="Shop", parentRegion="eu-west-1")
        put("Shop/eu-west-1/state.json")
        assert store.load(StackRef("Shop~A", "us-east-1", SourceKind.CDKD)).foreign_regions == {"eu-west-1"}

    def test_parent_cycle_terminates(self, store: StateStore, put: Put) -> None:
        self.put_nested_stacks(put, parentStack="Shop~A~B")
        assert store.load(self.CHILD).foreign_regions == frozenset()

    def test_a_missing_ancestor_is_a_warning(self, store: StateStore, put: Put) -> None:
        put(REGIONAL_KEY, parentStack="hunter22", parentRegion="hunter23")
        state = store.load(SHOP)
        (warning,) = state.warnings
        assert warning.startswith("The record of stack Shop (us-east-1) names a parent stack (parentStack")
        assert "hunter2" not in warning
        assert state.foreign_regions == frozenset()

    @pytest.mark.parametrize("body", [b"{", b'{"version": 20}'])
    def test_an_unreadable_ancestor_makes_references_ambiguous(
        self, store: StateStore, put: Put, body: bytes
    ) -> None:
        put("Shop~A/us-east-1/state.json", parentStack="Shop")
        put(REGIONAL_KEY, body)
        state = store.load(StackRef("Shop~A", "us-east-1", SourceKind.CDKD))
        (warning,) = state.warnings
        assert "refused" in warning
        assert "StateUnreadable" in warning
        assert state.foreign_regions == {UNKNOWN_REGION}


class TestSaving:
    def save(self, store: StateStore, ref: StackRef = SHOP, **changes: Any) -> None:
        state, loaded = store.load(ref), store.load_document(ref)
        with store.control.lock(ref, LockOperation.ACCEPT) as lock:
            store.save(state, loaded, {**loaded, **changes}, lock=lock, redactor=Redactor())

    def test_only_the_change_and_the_time_are_written(self, store: StateStore, s3: Any, put: Put) -> None:
        before = {
            "version": 8,
            "stackName": "Shop",
            "resources": {"Q": {"x": [1.5, None, "é"]}},
            "future": [{}],
        }
        put(REGIONAL_KEY, {**before, "lastModified": 5})
        self.save(store, outputs={"Url": "u"})
        assert read_json(s3, REGIONAL_KEY) == {
            **before,
            "outputs": {"Url": "u"},
            "lastModified": int(time.time() * 1000),
        }

    @pytest.mark.parametrize(("version", "written"), [(8, 8), (11, 11)])
    def test_the_version_read_is_kept(
        self, store: StateStore, s3: Any, put: Put, version: int, written: int
    ) -> None:
        put(REGIONAL_KEY, version=version)
        self.save(store)
        assert read_json(s3, REGIONAL_KEY)["version"] == written

    def test_an_absent_version_stays_absent(self, store: StateStore, s3: Any, put: Put) -> None:
        put(REGIONAL_KEY, {"resources": {}})
        self.save(store)
        assert "version" not in read_json(s3, REGIONAL_KEY)

    def test_concurrent_modification_is_not_overwritten(self, store: StateStore, s3: Any, put: Put) -> None:
        put(REGIONAL_KEY)
        state, loaded = store.load(SHOP), store.load_document(SHOP)
        put(REGIONAL_KEY, outputs={"by": "somebody else"})
        refused = pytest.raises(StateConflict, match=r"Shop \(us-east-1\) changed.*nothing was written")
        with store.control.lock(SHOP, LockOperation.ACCEPT) as lock, refused:
            store.save(state, loaded, loaded, lock=lock, redactor=Redactor())
        assert read_json(s3, REGIONAL_KEY)["outputs"] == {"by": "somebody else"}

    def test_a_record_that_was_deleted_meanwhile_stays_deleted(
        self, store: StateStore, s3: Any, put: Put
    ) -> None:
        put(REGIONAL_KEY)
        state, loaded = store.load(SHOP), store.load_document(SHOP)
        s3.delete_object(Bucket=BUCKET, Key=f"cdkd/{REGIONAL_KEY}")
        with store.control.lock(SHOP, LockOperation.ACCEPT) as lock, pytest.raises(StateConflict):
            store.save(state, loaded, loaded, lock=lock, redactor=Redactor())
        assert list_keys(s3) == []

    def test_without_the_stacks_own_lock_nothing_is_written(
        self, store: StateStore, s3: Any, put: Put
    ) -> None:
        put(REGIONAL_KEY)
        state, loaded = store.load(SHOP), store.load_document(SHOP)
        released = store.control.lock(SHOP, LockOperation.ACCEPT)
        with pytest.raises(LockHeld):
            store.save(state, loaded, loaded, lock=released, redactor=Redactor())
        with (
            store.control.lock(
                StackRef("Other", "us-east-1", SourceKind.CDKD), LockOperation.ACCEPT
            ) as other,
            pytest.raises(LockHeld),
        ):
            store.save(state, loaded, loaded, lock=other, redactor=Redactor())
        with store.control.lock(SHOP, LockOperation.ACCEPT) as expired:
            clock.advance(timedelta(minutes=31), tick=False)
            with pytest.raises(LockHeld):
                store.save(state, loaded, loaded, lock=expired, redactor=Redactor())
        assert "lastModified" not in read_json(s3, REGIONAL_KEY)

    def test_a_legacy_record_moves_to_the_key_of_its_region(
        self, store: StateStore, s3: Any, put: Put
    ) -> None:
        put(LEGACY_KEY, region="us-east-1", version=1)
        self.save(store)
        assert list_keys(s3) == [f"cdkd/{REGIONAL_KEY}"]
        assert read_json(s3, REGIONAL_KEY)["version"] == 1

    def test_a_legacy_record_that_cannot_be_deleted_does_not_fail_the_write(
        self, store: StateStore, s3: Any, put: Put, faults: S3FaultInjector
    ) -> None:
        put(LEGACY_KEY, region="us-east-1")
        state, loaded = store.load(SHOP), store.load_document(SHOP)
        with store.control.lock(SHOP, LockOperation.ACCEPT) as lock:
            faults.return_error("DeleteObject", 403, "AccessDenied")
            store.save(state, loaded, loaded, lock=lock, redactor=Redactor())
        assert store.load(SHOP).origin.key == f"cdkd/{REGIONAL_KEY}"

    @pytest.mark.parametrize("change", ["legacy", "current"])
    def test_a_legacy_record_that_changed_or_moved_meanwhile_is_a_conflict(
        self, store: StateStore, s3: Any, put: Put, change: str
    ) -> None:
        put(LEGACY_KEY, region="us-east-1")
        state, loaded = store.load(SHOP), store.load_document(SHOP)
        put(LEGACY_KEY if change == "legacy" else REGIONAL_KEY, region="us-east-1", outputs={"new": 1})
        with store.control.lock(SHOP, LockOperation.ACCEPT) as lock, pytest.raises(StateConflict):
            store.save(state, loaded, loaded, lock=lock, redactor=Redactor())
        assert f"cdkd/{LEGACY_KEY}" in list_keys(s3)

    @pytest.mark.parametrize("value", [2**70, "\ud800", object()])
    def test_unserializable_value_is_rejected(self, store: StateStore, s3: Any, put: Put, value: Any) -> None:
        put(REGIONAL_KEY)
        with pytest.raises(StateError, match="nothing was written"):
            self.save(store, outputs={"x": value})
        assert "outputs" not in read_json(s3, REGIONAL_KEY)


def test_lock_that_was_removed_by_force_may_hide_a_deploy(store: StateStore, s3: Any, put: Put) -> None:
    put(REGIONAL_KEY)
    state = store.load(SHOP)
    with store.control.lock(SHOP, LockOperation.REVERT) as lock:
        store.confirm_no_deploy(state, lock)
        s3.delete_object(Bucket=BUCKET, Key=f"cdkd/{REGIONAL_KEY}".replace("state.json", "lock.json"))
        with pytest.raises(LockHeld):
            store.confirm_no_deploy(state, lock)
