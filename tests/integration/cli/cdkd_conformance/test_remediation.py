"""Effects and exit codes of `--accept` and `--revert`."""

import json

import boto3
import pytest

from tests.support.cli.cdkd_account import (
    BUCKET,
    LOCK_KEY,
    MODES,
    QUEUE,
    STATE_KEY,
    Account,
    Row,
    build_row,
    create_queue,
    create_stage,
    deploy,
    get_attributes,
    get_stage,
    get_state,
    put_state,
)


@pytest.mark.parametrize("baseline", ["observedProperties", "properties"])
def test_accept_writes_the_baseline_conditionally_under_the_lock(account: Account, baseline: str) -> None:
    row = create_queue("orders", {"DelaySeconds": 5}, {"DelaySeconds": 9}, observed=baseline != "properties")
    put_state({"Queue": row}, version=8)
    etag = boto3.client("s3").head_object(Bucket=BUCKET, Key=STATE_KEY)["ETag"]
    assert account.drift("--accept", "--yes", "--concurrency", "1").status == 0
    assert account.writes[0] == account.writes[-1] == LOCK_KEY
    assert all(key.startswith("cdkd/") for key in account.writes)
    assert [p["IfMatch"] for name, p in account.calls if name == "PutObject" and p["Key"] == STATE_KEY] == [
        etag
    ]
    state = get_state()
    assert (state["version"], state["resources"]["Queue"]) == (8, row | {baseline: {"DelaySeconds": 9}})
    assert account.drift().status == 0


@pytest.mark.parametrize("others", [(), ("drifted",)])
def test_accept_exits_0_and_keeps_a_deleted_resource(account: Account, others: tuple[str, ...]) -> None:
    deploy(account, "deleted", *others)
    result = account.drift("--accept", "-y")
    assert result.status == 0
    assert "deleted in AWS" in result.out
    assert account.drift().status == 1


@pytest.mark.parametrize(
    ("capture", "live"),
    [("without tags", {}), ("without tags", {"team": "b"}), ("with tags", {}), ("none", {})],
)
def test_accept_stores_no_property_that_cdkd_does_not_read(account: Account, capture: str, live: Row) -> None:
    client = boto3.client("apigatewayv2")
    api = client.create_api(Name="shop", ProtocolType="HTTP")["ApiId"]
    client.create_stage(ApiId=api, StageName="prod", Tags=live)
    read_by_cdkd = {"ApiId": api, "StageName": "prod"}
    declared = {**read_by_cdkd, "Tags": {"team": "a", "tier": "1"}}
    row = build_row("AWS::ApiGatewayV2::Stage", "prod", declared, observed=capture != "none")
    put_state({"Stage": row | ({"observedProperties": read_by_cdkd} if capture == "without tags" else {})})
    assert account.drift().status == 1
    assert account.drift("--accept", "-y").status == 0
    stored = get_state()["resources"]["Stage"]
    assert stored.get("observedProperties", stored["properties"]) == read_by_cdkd
    assert (account.drift().status, account.drift("--strict").status) == (0, 0)
    client.delete_stage(ApiId=api, StageName="prod")
    client.create_stage(ApiId=api, StageName="prod", Tags={"team": "c"})
    assert account.drift("--strict").status == 1


def test_revert_writes_only_the_drift_under_the_lock(account: Account) -> None:
    row = create_queue("orders", {"DelaySeconds": 5}, {"DelaySeconds": 9, "VisibilityTimeout": 77})
    put_state({"Queue": row})
    assert account.drift("--revert", "--yes").status == 0
    assert account.writes == [LOCK_KEY, "SetQueueAttributes", LOCK_KEY]
    assert get_attributes(row).items() >= {"DelaySeconds": "5", "VisibilityTimeout": "77"}.items()
    assert account.drift().status == 0


@pytest.mark.parametrize("recorded", [{}, {"lost": "1", "changed": "1"}])
def test_revert_preserves_service_tags(account: Account, recorded: Row) -> None:
    managed = {"AmazonECSManaged": "true", "aws:owner": "ecs"}
    tags = [{"Key": key, "Value": value} for key, value in recorded.items()]
    row = create_queue("orders", {"Tags": tags}, {"Tags": {"changed": "2", "added": "2", **managed}})
    put_state({"Queue": row})
    plan, _ = account.drift("--revert", stdin="y\n").out.split("[y/N]")
    assert "preserves the tag AmazonECSManaged" in plan
    assert boto3.client("sqs").list_queue_tags(QueueUrl=row["physicalId"])["Tags"] == recorded | managed


def test_revert_without_a_capture_names_and_keeps_undeclared_values(account: Account) -> None:
    recorded, live = {"Tags": [{"Key": "team", "Value": "a"}]}, {"Tags": {"team": "b", "x.y": "1"}}
    queue = create_queue("orders", recorded, live, observed=False)
    stage = create_stage({"mode": "a"}, {"mode": "b", "extra": "1"})
    del stage["observedProperties"]
    put_state({"Queue": queue, "Stage": stage})
    for arguments in (["--dry-run"], []):
        plan = account.drift("--revert", *arguments, stdin="y\n").out.partition("[y/N]")[0]
        assert "! this resource has no observed-capture baseline" in plan
        for path in ('Tags."x.y"', "Variables.extra"):
            assert f"LEAVES 1 AWS-authored value untouched: {path}" in plan
    assert get_stage(stage) == ("deployed", {"mode": "a", "extra": "1"})
    assert boto3.client("sqs").list_queue_tags(QueueUrl=queue["physicalId"])["Tags"] == {
        "team": "a",
        "x.y": "1",
    }


@pytest.mark.parametrize(
    ("outcome", "texts"),
    [
        (
            "immutable",
            [f"⊘ Shop/immutable ({QUEUE}): could not revert — ", "1 reverted, 1 update-not-supported"],
        ),
        ("drifted", ["✗ Shop/drifted", "1 reverted, 1 failed"]),
        ("deleted", ["✗ Shop/deleted", "1 reverted, 1 deleted"]),
    ],
)
def test_partial_revert_continues_and_exits_2(account: Account, outcome: str, texts: list[str]) -> None:
    stage = create_stage({}, {}, drifted=True)
    rows = deploy(account, outcome)
    put_state({outcome: rows[outcome] | {"properties": {}}, "stage": stage})
    account.errors["SetQueueAttributes"] = "InvalidAttributeValue"
    result = account.drift("--revert", "-y", "--concurrency", "1")
    assert result.status == 2
    assert [text for text in texts if text not in result.out] == []
    assert get_stage(stage) == ("deployed", {})


@pytest.mark.parametrize("mode", MODES)
class TestBothModes:
    def test_dry_run_exits_0_without_lock_or_write(self, account: Account, mode: str) -> None:
        deploy(account, "drifted", "deleted", "immutable")
        result = account.drift(mode, "--dry-run", "-y")
        assert (result.status, account.writes) == (0, [])
        assert "+/- DelaySeconds" in result.out

    @pytest.mark.parametrize(("stdin", "status"), [("n\n", 0), ("", 1)])
    def test_confirmation_is_required(self, account: Account, mode: str, stdin: str, status: int) -> None:
        deploy(account, "drifted")
        assert (account.drift(mode, stdin=stdin).status, account.writes) == (status, [])

    def test_clean_stack_is_not_written(self, account: Account, mode: str) -> None:
        deploy(account, "clean")
        assert (account.drift(mode).status, account.writes) == (0, [])

    def test_deploy_lock_blocks_writes(self, account: Account, mode: str) -> None:
        deploy(account, "drifted")
        lock = {"owner": "ada", "timestamp": 1, "expiresAt": 10**14, "operation": "deploy"}
        boto3.client("s3").put_object(Bucket=BUCKET, Key=LOCK_KEY, Body=json.dumps(lock))
        assert account.drift(mode, "-y").status == 1
        assert set(account.writes) <= {LOCK_KEY}

    def test_incomplete_comparison_exits_0_and_says_so(self, account: Account, mode: str) -> None:
        deploy(account, "clean", "refused", "readFailed", "notSupported", "skipped")
        result = account.drift(mode, "-y")
        assert (result.status, account.writes) == (0, [])
        assert f"Comparison INCOMPLETE — nothing to {mode[2:]}, and that is NOT a clean bill" in result.out
        for text in ("4 of 5 resources", "2 uncertain", "2 never drift-checked by design", "exit 2"):
            assert text in result.out

    def test_uncompared_resources_do_not_fail_the_run(self, account: Account, mode: str) -> None:
        deploy(account, "drifted", "refused", "readFailed", "notSupported")
        assert account.drift(mode, "-y").status == 0
        assert account.drift().status == 2
