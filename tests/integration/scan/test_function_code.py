"""Function code is compared with the template's asset or inline text."""

import hashlib
import io
import json
import zipfile
from base64 import b64encode
from types import SimpleNamespace
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import EndpointConnectionError

from driftwarden.aws.clients import Clients
from driftwarden.read.access import ReadAccess
from driftwarden.read.code import AssetHashes
from driftwarden.read.quotas import RateLimiter
from tests.support.handlers.scanner import ScannerHarness
from tests.support.handlers.shop_stack import ShopStack, drift, get_changes, run, shop
from tests.support.memory.memory_aws import build_client_error

__all__ = ["shop"]

LINK = "https://tasks.example/worker?X-Amz-Security-Token=planted"
REPLACED = ["Worker.CodeSha256"]


def pack(text: str, year: int = 2020, **others: str) -> bytes:
    with zipfile.ZipFile(buffer := io.BytesIO(), "w") as archive:
        for name, content in {"index": text, **others}.items():
            archive.writestr(zipfile.ZipInfo(f"{name}.py", (year, 1, 1, 0, 0, 0)), content)
    return buffer.getvalue()


@pytest.fixture
def live(shop: ShopStack, monkeypatch: pytest.MonkeyPatch) -> Any:
    """The function's package, which Lambda serves through a link, and the number of downloads."""
    state = SimpleNamespace(
        package=pack("a"), downloads=0, reachable=True, modified="2999-01-01T00:00:00.000+0000"
    )
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        response = original(client, operation, params)
        state.downloads += (operation, params.get("Bucket")) == ("GetObject", "assets")
        if operation == "GetFunction":
            code_hash = b64encode(hashlib.sha256(state.package).digest()).decode()
            response["Configuration"] |= {"CodeSha256": code_hash, "LastModified": state.modified}
            response["Code"] = {"Location": LINK}
        return response

    def send(request: Any) -> Any:
        state.downloads += 1
        if not state.reachable:
            raise EndpointConnectionError(endpoint_url=request.url)
        return SimpleNamespace(raw=io.BytesIO(state.package), status_code=200)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    monkeypatch.setattr(
        "driftwarden.read.code.URLLib3Session",
        lambda **_: SimpleNamespace(send=send, close=lambda: None),
    )
    return state


def declare(shop: ShopStack, **code: str) -> None:
    shop.rows["Worker"]["properties"]["Code"] = code
    shop.write_state()


def release(harness: ScannerHarness, shop: ShopStack, text: str) -> None:
    harness.s3.create_bucket(Bucket="assets")
    harness.s3.put_object(Bucket="assets", Key=text, Body=pack(text))
    declare(shop, S3Bucket="assets", S3Key=text)


def test_code_replaced_after_a_release_is_reported_with_one_download(
    harness: ScannerHarness, shop: ShopStack, live: Any
) -> None:
    release(harness, shop, "a")
    assert get_changes(shop.scan()) == {}
    release(harness, shop, "b")
    live.package, live.downloads = pack("patched"), 0
    assert [[*get_changes(shop.scan())] for _ in range(2)] == [REPLACED, REPLACED]
    live.package = pack("b")
    assert (get_changes(shop.scan()), live.downloads) == ({}, 1)


def test_functions_that_share_an_asset_download_it_once_in_each_scan(
    harness: ScannerHarness, shop: ShopStack, live: Any
) -> None:
    shop.rows["Twin"] = shop.rows["Worker"]
    release(harness, shop, "a")
    live.modified = "2020-01-01T00:00:00.000+0000"
    assert (drift("--strict").status, live.downloads) == (0, 1)
    live.package = pack("b")
    harness.s3.put_object(Bucket="assets", Key="a", Body=live.package)
    assert (drift("--strict").status, live.downloads) == (0, 2)


def test_asset_that_a_deploy_replaces_during_the_scan_is_hashed_again(
    harness: ScannerHarness, shop: ShopStack, live: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    release(harness, shop, "a")
    hashes = AssetHashes()
    access = ReadAccess(region="us-east-1", clients=Clients(region="us-east-1"), rate_limiter=RateLimiter())
    hashes.load(access, {"S3Bucket": "assets", "S3Key": "a"})
    monkeypatch.setattr("driftwarden.scan.scanner_factory.AssetHashes", lambda: hashes)
    live.package = pack("b")
    harness.s3.put_object(Bucket="assets", Key="a", Body=live.package)
    assert get_changes(shop.scan()) == {}


@pytest.mark.parametrize("cause", ["NoSuchKey", "overwritten", "larger"])
def test_unavailable_asset_falls_back_to_the_snapshot_and_says_so(
    harness: ScannerHarness, shop: ShopStack, live: Any, monkeypatch: pytest.MonkeyPatch, cause: str
) -> None:
    release(harness, shop, "b")
    live.modified = "2020-01-01T00:00:00.000+0000"
    if cause == "NoSuchKey":
        harness.s3.delete_object(Bucket="assets", Key="b")
    elif cause == "larger":
        monkeypatch.setattr("driftwarden.read.code.MAX_ASSET_BYTES", 1)
    report = shop.scan()
    assert (report["exitStatus"], harness.alerts()) == (0, [])
    assert cause in json.dumps(report)
    live.package = pack("patched")
    assert [*get_changes(shop.scan())] == REPLACED


def test_inline_code_is_compared_by_its_files_once_per_package(shop: ShopStack, live: Any) -> None:
    declare(shop, ZipFile="a")
    for package, expected in (
        (pack("a", boto3="shadowed"), REPLACED),
        (pack("a", cfnresponse="helper"), []),
        (pack("a", 2021, cfnresponse="helper"), []),
        (pack("a", cfnresponse="patched"), REPLACED),
        (pack("patched", cfnresponse="helper"), REPLACED),
        (b"not an archive", REPLACED),
    ):
        live.package = package
        assert [*get_changes(shop.scan())] == expected
    assert ([*get_changes(shop.scan())], live.downloads) == (REPLACED, 6)


def test_inline_code_may_lose_its_non_ascii_characters_in_the_template(shop: ShopStack, live: Any) -> None:
    declare(shop, ZipFile="city = 'Z?rich'\n")
    live.package = pack("city = 'Zurich'\n")
    assert [*get_changes(shop.scan())] == REPLACED
    live.package = pack("city = 'Zürich'\n")
    assert get_changes(shop.scan()) == {}


def test_failed_download_does_not_reveal_the_link(shop: ShopStack, live: Any) -> None:
    declare(shop, ZipFile="a")
    live.reachable = False
    report = json.dumps(shop.scan())
    assert "EndpointConnectionError" in report
    assert "tasks.example" not in report


def test_failed_download_is_an_outage_and_ends_no_finding(
    harness: ScannerHarness, shop: ShopStack, live: Any
) -> None:
    declare(shop, ZipFile="b")
    assert [*get_changes(shop.scan())] == REPLACED
    harness.alerts()
    declare(shop, ZipFile="c")
    live.reachable = False
    assert [*get_changes(shop.scan())] == REPLACED
    (alert,) = (json.loads(envelope["Message"]) for envelope in harness.alerts())
    assert (alert["kind"], alert["closed"], alert["exitStatus"]) == ("account", [], 2)


def test_code_is_a_gap_only_in_the_files_that_the_comparison_skips(shop: ShopStack, live: Any) -> None:
    def list_gaps() -> list[str]:
        resources = shop.scan()["resources"]
        return [gap["path"] for item in resources for gap in item.get("gaps", ()) if "Code" in gap["path"]]

    declare(shop, ZipFile="a")
    assert list_gaps() == []
    declare(shop, ZipFile="b")
    live.package, live.downloads = pack("b", cfnresponse="anything"), 0
    assert [list_gaps(), list_gaps(), live.downloads] == [['Code."cfnresponse.py"']] * 2 + [1]


def fail_download(monkeypatch: pytest.MonkeyPatch, code: str = "AccessDenied") -> None:
    def fail(*_: Any) -> None:
        raise build_client_error(code, "GetObject")

    monkeypatch.setattr("driftwarden.read.code._hash_asset", fail)


@pytest.mark.usefixtures("config_file_deployment")
def test_denied_asset_is_a_quiet_gap_while_the_snapshot_watches_the_code(
    harness: ScannerHarness, shop: ShopStack, live: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    fail_download(monkeypatch)
    live.modified = "2020-01-01T00:00:00.000+0000"
    for text in "ab":
        release(harness, shop, text)
        live.package = pack(text)
        assert drift("--strict").status == 2  # No snapshot has this hash yet.
        report = shop.scan()
        assert (report["exitStatus"], harness.alerts(), "asset_buckets" in json.dumps(report)) == (
            0,
            [],
            True,
        )
    assert drift("--strict").status == 0
    live.package, live.modified = pack("patched"), "2999-01-01T00:00:00.000+0000"
    assert ([*get_changes(shop.scan())], len(harness.alerts())) == (REPLACED, 1)
    assert shop.scan(undeclared="ignore")["exitStatus"] == 2
    live.package = pack("b")
    assert shop.scan()["exitStatus"] == 0
    fail_download(monkeypatch, "SlowDown")
    assert shop.scan()["exitStatus"] == 2


@pytest.mark.usefixtures("live")
def test_denied_asset_of_a_function_that_changed_before_its_snapshot_alerts_until_acknowledged(
    harness: ScannerHarness, shop: ShopStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    release(harness, shop, "a")
    fail_download(monkeypatch)
    assert [shop.scan()["exitStatus"] for _ in range(2)] == [2, 2]
    (alert,) = harness.alerts()
    assert "deploy its code again" in json.dumps(alert)
    rule = '[[ignore]]\nlogical_id = "Worker"\npath = "Code"\nreason = "the bucket is private"\n'
    harness.s3.put_object(Bucket="state", Key="cdkd/_driftwarden/ignore.toml", Body=rule)
    report = shop.scan()
    assert (report["exitStatus"], "acknowledgedBy" in json.dumps(report)) == (0, True)


@pytest.mark.usefixtures("live")
def test_expired_asset_does_not_alert_although_s3_denies_the_read(
    harness: ScannerHarness, shop: ShopStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    def deny(*_: Any) -> None:
        message = "User: scanner is not authorized to perform: s3:ListBucket on resource: assets"
        raise build_client_error("AccessDenied", "GetObject", message=message)

    release(harness, shop, "a")
    monkeypatch.setattr("driftwarden.read.code._hash_asset", deny)
    report = shop.scan()
    assert (report["exitStatus"], harness.alerts(), "no longer exists" in json.dumps(report)) == (0, [], True)


def test_verified_code_is_not_called_unchecked(harness: ScannerHarness, shop: ShopStack, live: Any) -> None:
    release(harness, shop, "a")
    lines = run("explain", "Shop", "Worker", "--verbose").out.splitlines()
    verdicts = [line.strip().partition(".")[0] for line in lines if line.strip().startswith("Code")]
    assert verdicts == ["Code: explained", "CodeSha256: explained"]


def test_result_is_logged_after_the_code_is_compared(
    harness: ScannerHarness, shop: ShopStack, live: Any
) -> None:
    release(harness, shop, "b")
    assert "Shop/Worker (AWS::Lambda::Function): 1 differences" in drift("--strict", "--verbose").out
