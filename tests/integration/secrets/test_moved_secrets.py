"""A NoEcho value stays out of every output when it moves, and when the template no longer shows where it is.

The names of the variables and the values do not look like credentials, so only their history identifies them.
"""

import base64
import json
import re
from collections.abc import Callable, Mapping
from copy import deepcopy
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from botocore.client import BaseClient

import execute_revert.handler
from driftwarden.cli.output.formats import FORMATS
from driftwarden.core.errors import ReadError
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.remediation.write import dry_run
from driftwarden.scan.snapshots.storage.document import StackSnapshot
from runtime import function as runtime
from tests.support.cloudformation.fake import NESTED, FakeCloudFormation, FakeStack, use_physical_ids
from tests.support.gate.step_functions import ACCOUNT, RUN
from tests.support.leaks.canaries import make_canary
from tests.support.leaks.harness import REGION, REPORTS_BUCKET, STACK, STATE_BUCKET, STATE_KEY, LeakHarness
from tests.support.leaks.pattern_canaries import FUNCTION
from tests.support.memory.memory_aws import build_client_error

Check = Callable[[Mapping[str, str]], None]
OLD, NEW = make_canary("old"), make_canary("new")
HIDDEN = {"Ref": "Hidden"}
SOURCE = ("--source", "cloudformation", "--control-bucket", REPORTS_BUCKET)
CDKD_LOCK = STATE_KEY.replace("state.json", "lock.json")
DEPLOY_LOCK = json.dumps({"owner": "ci", "timestamp": 0, "expiresAt": 4 * 10**12, "operation": "deploy"})
SNAPSHOT = f"snapshots/{ACCOUNT}/{REGION}/cfn.{STACK}.json"


def environment(**variables: Any) -> dict[str, Any]:
    return {"Environment": {"Variables": variables}}


def trust(operator: str, value: Any) -> dict[str, Any]:
    statement = {"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "sts:AssumeRole"}
    condition = {"Condition": {operator: {"sts:ExternalId": value}}}
    return {"AssumeRolePolicyDocument": {"Statement": [statement | condition]}}


class Shop:
    """A stack with the functions Worker, which has a NoEcho variable, and Other."""

    def __init__(self, harness: LeakHarness, monkeypatch: pytest.MonkeyPatch) -> None:
        self.harness = harness
        self.cloudformation = FakeCloudFormation(monkeypatch)
        self.stack = self.deploy(UPSTREAM=HIDDEN, MODE="a")
        self.edit("Worker", UPSTREAM=OLD, MODE="a")
        self.edit("Other", MODE="a")

    def deploy(self, **variables: Any) -> FakeStack:
        return self.deploy_resources(
            STACK, Worker=(FUNCTION, environment(**variables)), Other=(FUNCTION, environment(MODE="a"))
        )

    def deploy_resources(self, name: str, **resources: tuple[str, Any] | FakeStack) -> FakeStack:
        rows = {
            key: (NESTED, item.arn, {"Parameters": {"Hidden": HIDDEN}})
            if isinstance(item, FakeStack)
            else (item[0], key, item[1])
            for key, item in resources.items()
        }
        return self.cloudformation.deploy(name, rows, parameters={"Hidden": "****"})

    def edit(self, name: str, **variables: str) -> None:
        self.harness.live[name] = environment(**variables)

    def scan(self) -> dict[str, str]:
        return self.harness.run_scanner(source="cloudformation")

    def report(self, stack: str = STACK) -> dict[str, str]:
        """Return the output of the CLI and then of the scanner. Both must have found a difference."""
        outputs = {"drift": self.harness.run_cli("drift", stack, *SOURCE, "--json"), **self.scan()}
        assert '"path"' in outputs["drift"], outputs["drift"]
        return outputs


@pytest.fixture
def shop(harness: LeakHarness, monkeypatch: pytest.MonkeyPatch) -> Shop:
    use_physical_ids(monkeypatch, "cc-api")
    monkeypatch.setenv("REVERTIBLE_STACKS", f'{{"{REGION}/cfn.{STACK}": {{}}}}')
    monkeypatch.setenv("CONTROL_BUCKET", REPORTS_BUCKET)
    return Shop(harness, monkeypatch)


def test_replaced_secret_is_masked_in_every_output(
    shop: Shop, assert_no_leaks: Check, tmp_path: Path
) -> None:
    shop.scan()
    encoded = base64.b64encode(f"export UPSTREAM={OLD}".encode()).decode()
    shop.edit("Worker", UPSTREAM=NEW, MODE=f"x{OLD}y", SCRIPT=encoded, **{f"WAS_{OLD}": "1"})
    template = tmp_path / "template.json"
    template.write_text(json.dumps(shop.stack.template).replace('"a"', '"b"'))
    commands = [
        *(("drift", STACK, "--format", name) for name in ("text", "json", *FORMATS)),
        ("drift", STACK, "--revert", "--remove-undeclared", "--dry-run"),
        ("explain", STACK, "Worker", "--verbose"),
        ("explain", STACK, "Worker", "--json"),
        ("predeploy", str(template), STACK, "--format", "markdown"),
    ]
    outputs = {" ".join(command): shop.harness.run_cli(*command, *SOURCE) for command in commands}
    assert [name for name, text in outputs.items() if "MODE" not in text] == []
    outputs |= shop.scan()
    for _, step in shop.harness.run_gate():
        outputs |= step
    assert '"results"' in outputs["execute: answer"]
    outputs["accept"] = shop.harness.run_cli("drift", STACK, *SOURCE, "--accept", "--yes")
    assert_no_leaks(outputs | shop.harness.read_new_objects())


@pytest.mark.parametrize("is_scanned", [True, False])
@pytest.mark.parametrize("status", ["UPDATE_IN_PROGRESS", "UPDATE_FAILED", "UPDATE_COMPLETE"])
def test_secret_that_an_update_renames(
    shop: Shop, assert_no_leaks: Check, status: str, *, is_scanned: bool
) -> None:
    if is_scanned:
        shop.scan()
    shop.deploy(PARTNER=HIDDEN, MODE="a").set_status(status)
    assert_no_leaks(shop.report())


def test_secret_that_an_update_no_longer_declares(shop: Shop, assert_no_leaks: Check) -> None:
    shop.scan()
    shop.deploy(MODE="a")
    assert_no_leaks(shop.report() | shop.report())


def test_secret_of_a_resource_that_failed(shop: Shop, assert_no_leaks: Check) -> None:
    shop.scan()
    shop.stack.rows["Worker"]["ResourceStatus"] = "UPDATE_FAILED"
    shop.edit("Other", MODE=OLD)
    assert_no_leaks(shop.report())


@pytest.mark.parametrize("is_scanned", [True, False])
@pytest.mark.parametrize(
    ("owner", "reader"), [("Child", STACK), (STACK, f"{STACK}~Child"), ("Sibling", f"{STACK}~Child")]
)
def test_secret_of_a_related_stack(
    shop: Shop, assert_no_leaks: Check, owner: str, reader: str, *, is_scanned: bool
) -> None:
    resources: dict[str, dict[str, Any]] = {STACK: {}, "Child": {}, "Sibling": {}}
    resources[owner]["Worker"] = (FUNCTION, environment(UPSTREAM=HIDDEN, MODE="a"))
    resources[reader.rpartition("~")[2]]["Other"] = (FUNCTION, environment(MODE="a"))
    nested = {
        name: shop.deploy_resources(f"{STACK}-{name}-1A", **resources[name]) for name in ("Child", "Sibling")
    }
    shop.deploy_resources(STACK, **resources[STACK], **nested)
    if is_scanned:
        shop.scan()
        shop.edit("Worker", UPSTREAM=NEW, MODE="a")
    shop.edit("Other", MODE=OLD)
    assert_no_leaks(shop.report(reader))


@pytest.mark.parametrize("status", ["UPDATE_IN_PROGRESS", "UPDATE_FAILED"])
def test_secret_that_another_stack_is_deploying(shop: Shop, assert_no_leaks: Check, status: str) -> None:
    def policy(value: Any) -> dict[str, Any]:
        statement = {"Effect": "Allow", "Action": "s3:*", "Resource": "*"}
        condition = {"Condition": {"StringEquals": {"aws:Referer": value}}}
        return {"PolicyName": "vendor", "PolicyDocument": {"Statement": [statement | condition]}}

    shop.deploy_resources(STACK, Role=("AWS::IAM::Role", {"Description": "a"}))
    shop.harness.live["Role"] = {"Description": "b", "Policies": [policy(OLD)]}
    other = shop.deploy_resources("Vendor", Grant=("AWS::IAM::Policy", policy(HIDDEN) | {"Roles": ["Role"]}))
    other.set_status(status)
    other.rows["Grant"]["ResourceStatus"] = status
    assert_no_leaks(shop.report())


@pytest.mark.parametrize(
    "live",
    [trust("StringLike", OLD), trust("StringEquals", OLD) | {"Description": f"sends {OLD}"}],
    ids=["edited", "copied"],
)
def test_secret_in_a_policy(shop: Shop, assert_no_leaks: Check, live: dict[str, Any]) -> None:
    shop.deploy_resources(
        STACK, Role=("AWS::IAM::Role", trust("StringEquals", HIDDEN) | {"Description": "a"})
    )
    shop.harness.live["Role"] = {"Description": "a"} | live
    assert_no_leaks(shop.report())


@pytest.mark.parametrize("operation", ["Decrypt", "GetObject"])
def test_secret_is_masked_without_the_hashes(shop: Shop, assert_no_leaks: Check, operation: str) -> None:
    def fail(params: Mapping[str, Any]) -> None:
        if params.get("Key", SNAPSHOT) == SNAPSHOT:
            raise build_client_error("InvalidState", message="no")

    shop.scan()
    # A key is recognized by its length, which only the snapshot has.
    shop.edit("Worker", UPSTREAM=NEW, MODE=f"was {OLD}", **({OLD: "1"} if operation == "Decrypt" else {}))
    shop.harness.faults[operation] = fail
    outputs = {"drift": shop.harness.run_cli("drift", STACK, *SOURCE), **shop.scan()}
    assert '"exitStatus": 1' in outputs["scan: answer"]
    assert_no_leaks(outputs)


def test_forged_snapshot_fetches_no_secret(shop: Shop, assert_no_leaks: Check) -> None:
    shop.scan()
    shop.harness.secrets["payroll"] = NEW
    document = json.load(shop.harness.s3.get_object(Bucket=REPORTS_BUCKET, Key=SNAPSHOT)["Body"])
    forged = {"Description": "{{resolve:secretsmanager:payroll}}"}
    document["resources"]["Other"]["deployment"] |= {
        "undeclaredValues": forged,
        "absorbedPaths": [["Description"]],
    }
    body = StackSnapshot.model_validate(document).to_json_bytes()
    shop.harness.s3.put_object(Bucket=REPORTS_BUCKET, Key=SNAPSHOT, Body=body)
    output = shop.harness.run_cli("drift", STACK, *SOURCE, "--revert", "--yes")
    assert_no_leaks({"revert": output, "requests": str(shop.harness.requests)})
    assert not [name for name, _ in shop.harness.requests if "Secret" in name]


def test_other_values_stay_readable_and_masked_ones_keep_their_severity(shop: Shop) -> None:
    shop.scan()
    shop.edit("Worker", UPSTREAM=NEW, MODE="blue-green-canary-2")
    assert "blue-green-canary-2" in shop.report()["drift"]

    shop.deploy_resources(STACK, Role=("AWS::IAM::Role", trust("StringEquals", HIDDEN)))
    shop.harness.live["Role"] = trust("StringNotEquals", OLD)
    report = json.loads(shop.harness.run_cli("drift", STACK, *SOURCE, "--format", "jsonl").splitlines()[0])
    assert "critical" in str(report) or "high" in str(report)


@pytest.mark.parametrize("secret", ["x7Kq2z", "swordfish"])
def test_short_secret_is_masked_where_it_is_a_whole_value(shop: Shop, secret: str) -> None:
    shop.edit("Worker", UPSTREAM=secret, MODE="a")
    shop.scan()
    shop.edit("Worker", UPSTREAM=NEW, MODE="a")
    shop.edit("Other", MODE=secret)
    outputs = shop.report() | shop.harness.read_new_objects()
    assert [name for name, text in outputs.items() if secret in text] == []


@pytest.fixture
def no_secret_yet(shop: Shop) -> None:
    """Remove the stack's secret. Beside one, a changed value may be masked whether or not a deploy set it."""
    shop.cloudformation.stacks.clear()
    shop.stack = shop.deploy(MODE="a")
    shop.edit("Worker", MODE=NEW)
    assert NEW in shop.harness.run_cli("drift", STACK, *SOURCE), "only a deploy makes this value a secret"
    shop.edit("Worker", MODE="a")


def deploy_at_next_read(shop: Shop, status: str) -> None:
    """Let a deploy give MODE a NoEcho value after the template is loaded, and before Worker is read."""

    def deploy(request: Mapping[str, Any]) -> None:
        if request["Identifier"] == "Worker":
            del shop.harness.faults["GetResource"]
            shop.deploy(MODE=HIDDEN).set_status(status)
            shop.edit("Worker", MODE=NEW)

    shop.harness.faults["GetResource"] = deploy


GATE_STEP_BEFORE = {"planner": "", "executor": "notifyWaiting", "verifier": "execute"}
SCANNING_COMMANDS = [
    "drift Shop",
    "drift --all",
    "drift Shop --revert --dry-run",
    "drift Shop --accept --dry-run",
    "accept Shop --reason intended --yes --ignore-file rules.toml",
    "ignore {id} --reason intended --yes --ignore-file rules.toml",
    "explain {id}",
    "explain Shop Worker --verbose",
    "explain Shop Worker --json",
    "keep Shop --template deployed.json",
    "predeploy new.json Shop --format markdown",
]


@pytest.mark.parametrize("status", ["UPDATE_IN_PROGRESS", "UPDATE_COMPLETE"])
@pytest.mark.parametrize("caller", ["scanner", *GATE_STEP_BEFORE, *SCANNING_COMMANDS])
@pytest.mark.usefixtures("no_secret_yet")
def test_no_caller_shows_the_secret_of_a_deploy_during_its_scan(
    shop: Shop,
    assert_no_leaks: Check,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    caller: str,
    status: str,
) -> None:
    monkeypatch.chdir(tmp_path)
    template = json.dumps(shop.stack.template)
    Path("deployed.json").write_text(template)
    Path("new.json").write_text(template.replace('"a"', '"c"'))
    shop.edit("Worker", MODE="b")
    stack = StackId.from_ref(StackRef(STACK, REGION, SourceKind.CLOUDFORMATION), ACCOUNT)
    finding_id = compute_finding_id(stack, "Worker", "Environment.Variables.MODE")

    if not GATE_STEP_BEFORE.get(caller):
        deploy_at_next_read(shop, status)
    outputs = {}
    if caller == "scanner":
        outputs = shop.scan()
    elif caller in GATE_STEP_BEFORE:
        shop.edit("Other", MODE="b")  # The plan has a write also after the deploy.
        for name, step in shop.harness.run_gate():
            outputs |= step
            if name == GATE_STEP_BEFORE[caller]:
                deploy_at_next_read(shop, status)
    else:
        outputs[caller] = shop.harness.run_cli(*caller.format(id=finding_id).split(), *SOURCE)

    assert not shop.harness.faults, f"The deploy did not happen: {outputs}"
    assert "nternal error" not in str(outputs)
    assert_no_leaks(outputs | {file.name: file.read_text() for file in tmp_path.iterdir()})
    if caller in ("planner", "executor") and status == "UPDATE_IN_PROGRESS":
        assert "is being deployed" in str(outputs)


@pytest.mark.usefixtures("no_secret_yet")
def test_secret_of_a_deploy_that_repairs_a_failed_stack(shop: Shop, assert_no_leaks: Check) -> None:
    shop.stack.set_status("UPDATE_FAILED")
    shop.edit("Other", MODE="b")
    deploy_at_next_read(shop, "UPDATE_IN_PROGRESS")
    assert_no_leaks(shop.report())


@pytest.mark.usefixtures("no_secret_yet")
def test_texts_are_masked_if_every_attempt_meets_a_deploy(shop: Shop, assert_no_leaks: Check) -> None:
    shop.edit("Worker", MODE=NEW)

    def deploy(request: Mapping[str, Any]) -> None:
        if request["Identifier"] == "Worker":
            shop.deploy(MODE="a")

    shop.harness.faults["GetResource"] = deploy
    output = shop.harness.run_cli("drift", STACK, *SOURCE)
    assert "updated during every scan attempt" in output
    assert_no_leaks({"drift": output})


@pytest.mark.usefixtures("no_secret_yet")
def test_stack_that_is_deleted_during_its_scan_is_not_compared(shop: Shop, assert_no_leaks: Check) -> None:
    shop.edit("Worker", MODE=NEW)
    shop.harness.faults["GetResource"] = lambda _: shop.cloudformation.stacks.clear()
    output = shop.harness.run_cli("drift", STACK, *SOURCE, "--json")
    assert "(state record)" in output
    assert_no_leaks({"drift": output})


@pytest.mark.parametrize("caller", ["scanner", "drift Shop", "explain Shop Worker --verbose"])
def test_secret_of_a_cdkd_deploy_that_still_holds_its_lock(
    harness: LeakHarness, assert_no_leaks: Check, caller: str
) -> None:
    harness.add("Worker", FUNCTION, environment(MODE="a"), environment(MODE=NEW))
    harness.save()
    assert NEW in harness.run_cli("drift", STACK), "only a deploy makes this value a secret"

    def deploy(_: Mapping[str, Any]) -> None:
        del harness.faults["GetResource"]
        harness.s3.put_object(Bucket=STATE_BUCKET, Key=CDKD_LOCK, Body=DEPLOY_LOCK)
        harness.secrets["mode"] = NEW
        harness.resources["Worker"]["properties"] = environment(MODE="{{resolve:secretsmanager:mode}}")
        harness.save()

    harness.faults["GetResource"] = deploy
    if caller == "scanner":
        outputs = harness.run_scanner()
    else:
        outputs = {caller: harness.run_cli(*caller.split())}

    assert "locked for deploy" in str(outputs)
    assert_no_leaks(outputs)


class OverlappingDeploy:
    """Reverts Worker's MODE, while a deploy makes it a secret. AWS rejects the write and quotes the value."""

    def __init__(self, shop: Shop, monkeypatch: pytest.MonkeyPatch, source: str, caller: str) -> None:
        self.shop = shop
        self.harness = shop.harness
        self.is_cdkd = source == "cdkd"
        self.caller = caller
        self.before_request: Callable[[], None] = lambda: None
        if self.is_cdkd:
            monkeypatch.setenv("REVERTIBLE_STACKS", f'{{"{REGION}/{STACK}": {{}}}}')
        self.harness.faults["UpdateResource"] = self._reject_write
        self.reset()
        if caller == "executor":
            next(name for name, _ in self.harness.run_gate() if name == "notifyWaiting")
        send = BaseClient._make_api_call

        def call(client: Any, operation: str, request: Any) -> Any:
            if client is not self.harness.s3:
                self.before_request()
            return send(client, operation, request)

        monkeypatch.setattr(BaseClient, "_make_api_call", call)

    def _reject_write(self, _: Mapping[str, Any]) -> None:
        raise build_client_error("InvalidRequestException", message=f"It has {self.harness.live['Worker']}")

    def reset(self) -> None:
        self.shop.cloudformation.stacks[STACK] = deepcopy(self.shop.stack)
        self._save_cdkd_state("a")
        self.shop.edit("Worker", MODE="b")
        s3 = self.harness.s3
        s3.delete_object(Bucket=STATE_BUCKET, Key=CDKD_LOCK)
        for item in s3.list_objects_v2(Bucket=REPORTS_BUCKET, Prefix="results/").get("Contents", []):
            s3.delete_object(Bucket=REPORTS_BUCKET, Key=item["Key"])
        runtime.redactor.clear()

    def _save_cdkd_state(self, mode: str) -> None:
        self.harness.add("Worker", FUNCTION, environment(MODE=mode), None, physicalId="Worker")
        self.harness.save()

    def deploy(self, status: str) -> None:
        """A cdkd deploy takes the lock by force."""
        self.shop.deploy(MODE=HIDDEN).set_status(status)
        self.harness.secrets["mode"] = NEW
        self._save_cdkd_state("{{resolve:secretsmanager:mode}}")
        self.shop.edit("Worker", MODE=NEW)
        if status == "UPDATE_IN_PROGRESS":
            self.harness.s3.put_object(Bucket=STATE_BUCKET, Key=CDKD_LOCK, Body=DEPLOY_LOCK)

    def revert(self) -> dict[str, str]:
        if self.caller == "executor":
            (run,) = (arn for arn in self.harness.states.executions if arn.startswith(RUN))
            self.harness.states.enter(run, "ExecuteAfterUnlock")
            return self.harness.run_step("execute", run, execute_revert.handler.handler)
        options = ("--source", "cdkd") if self.is_cdkd else SOURCE
        only = ("--only", "Worker:Environment.Variables.MODE")
        return {"drift": self.harness.run_cli("drift", STACK, *options, *only, "--revert", "--yes")}

    def revert_with_deploy(self, moment: int, status: str) -> dict[str, str]:
        """Deploy before the request with this number. Return no outputs if there are fewer requests."""
        requests = count()

        def deploy() -> None:
            if next(requests) == moment:
                self.deploy(status)

        self.reset()
        self.before_request = deploy
        outputs = self.revert()
        return outputs if next(requests) > moment else {}


@pytest.mark.parametrize("caller", ["command", "executor"])
@pytest.mark.parametrize("source", ["cloudformation", "cdkd"])
@pytest.mark.usefixtures("no_secret_yet")
class TestDeployDuringRevert:
    @pytest.fixture
    def overlap(
        self, shop: Shop, monkeypatch: pytest.MonkeyPatch, source: str, caller: str
    ) -> OverlappingDeploy:
        return OverlappingDeploy(shop, monkeypatch, source, caller)

    @pytest.mark.slow
    @pytest.mark.parametrize("status", ["UPDATE_IN_PROGRESS", "UPDATE_COMPLETE"])
    def test_no_secret_is_shown_with_the_deploy_at_any_request(
        self, overlap: OverlappingDeploy, assert_no_leaks: Check, status: str
    ) -> None:
        assert "It has" in str(overlap.revert()), "without a deploy, the result has the error of AWS"
        noticed = []
        for moment in count():
            outputs = overlap.revert_with_deploy(moment, status)
            if not outputs:
                break
            assert_no_leaks(outputs)
            assert "nternal error" not in str(outputs)
            if "may have overlapped" in str(outputs):
                noticed.append(str(outputs))
        assert not any("It has" in text for text in noticed)
        assert any("Environment.Variables.MODE" in text.partition("overlapped")[2] for text in noticed)

    @pytest.mark.parametrize(
        ("status", "expected"),
        [
            ("UPDATE_IN_PROGRESS", "is being deployed"),
            ("UPDATE_COMPLETE", "was deployed since|changedSincePlanned"),
        ],
    )
    def test_no_error_of_a_dry_run_is_shown_after_a_deploy(
        self,
        overlap: OverlappingDeploy,
        monkeypatch: pytest.MonkeyPatch,
        assert_no_leaks: Check,
        status: str,
        expected: str,
    ) -> None:
        def read_during_deploy(_: object) -> None:
            overlap.deploy(status)
            raise ReadError(f"It has {NEW}")

        monkeypatch.setattr(dry_run, "apply_update", read_during_deploy)
        outputs = overlap.revert()
        assert_no_leaks(outputs)
        assert re.search(expected, str(outputs)), "the command fails, and the executor plans again"

    def test_no_live_value_is_shown_if_the_check_for_a_deploy_fails(self, overlap: OverlappingDeploy) -> None:
        faults = overlap.harness.faults

        def deny_state(request: Mapping[str, Any]) -> None:
            if request["Key"] == STATE_KEY:
                raise build_client_error("AccessDenied", message="injected")

        def write(_: Mapping[str, Any]) -> None:
            overlap.shop.edit("Worker", MODE=NEW)
            overlap.shop.cloudformation.errors["DescribeStacks"] = "Throttling"
            faults["GetObject"] = deny_state

        faults["UpdateResource"] = write
        output = str(overlap.revert())
        (result,) = (line for line in output.split("\\n") if "may have overlapped" in line)
        assert "The check for a stack update failed" in result
        assert "injected" not in result
        assert NEW not in output


@pytest.mark.usefixtures("no_secret_yet")
def test_revert_shows_no_value_of_a_cdkd_deploy_that_has_not_written_its_state(
    shop: Shop, monkeypatch: pytest.MonkeyPatch, assert_no_leaks: Check
) -> None:
    overlap = OverlappingDeploy(shop, monkeypatch, "cdkd", "executor")

    def take_lock(_: Mapping[str, Any]) -> None:
        shop.harness.s3.put_object(Bucket=STATE_BUCKET, Key=CDKD_LOCK, Body=DEPLOY_LOCK)
        shop.edit("Worker", MODE=NEW)

    shop.harness.faults["UpdateResource"] = take_lock
    outputs = overlap.revert()
    assert "may have overlapped" in str(outputs)
    assert_no_leaks(outputs)
