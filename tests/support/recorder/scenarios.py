"""What a release does to make its recording. `python -m tests.support.recorder` runs this in that release.

It uses the release's own test support, whose modules and methods have changed over time. So it imports
nothing of today's, and skips a scenario that a release cannot run.
"""

import importlib
import json
import os
import time
from datetime import UTC, datetime, timedelta
from inspect import ismethod
from pathlib import Path

import botocore.client
import pytest

import driftwarden

RELEASE = tuple(int(part) for part in driftwarden.__version__.split(".")[:2])
RULE_FILE = b'[[ignore]]\nlogical_id = "Group"\npath = "Tags.Cost"\nreason = "a tool"\n'
PROSE_RULES = b"""
[[ignore]]
logical_id = "Pinned"
path = "Description"
value = "Plum new Pinned"
reason = "agreed"

[[ignore]]
logical_id = "PinnedMachine"
path = "DefinitionString"
value.StartAt = "Say"
value.States.Say = { Type = "Pass", Parameters = { word = "Plum new PinnedMachine" }, End = true }
reason = "agreed"

[alerts]
digest_below = "medium"
"""
DECLARED_SECRETS = {"API_TOKEN": "Red3-Willow-Copper-64", "DB_PASSWORD": "Blue5-River-Garnet-12"}
LIVE_SECRETS = {"API_TOKEN": "Gold8-Canyon-Thistle-15", "DB_PASSWORD": "Gray1-Forest-Copper-88"}
OPEN_PORT = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}


def find(name, *modules):
    """Return a name from the first of the modules that the release has, or skip the scenario."""
    for module in modules:
        if Path(*module.split(".")).with_suffix(".py").exists():
            found = importlib.import_module(module)
            if not name or hasattr(found, name):
                return getattr(found, name, found)
    return pytest.skip("not in this release")


def find_in_memory(module, name=""):
    return find(name, f"tests.support.memory.{module}", f"tests.handlers.alerts.{module}")


def save(scenario, objects, **account):
    def encode(value):
        return {"$time": value.isoformat()} if isinstance(value, datetime) else sorted(value)

    texts = {key: body.decode() for key, body in objects.items() if not key.endswith(".html")}
    text = json.dumps({"objects": texts, **account}, default=encode)
    Path(os.environ["RECORDING_DIRECTORY"], f"{scenario}.json").write_text(text, encoding="utf-8")


def describe_stacks(account):
    stacks = account.api.stacks if hasattr(account, "api") else {}
    return {name: vars(stack) for name, stack in stacks.items()}


def name_alice_as_author(monkeypatch, group_id, now):
    """Let CloudTrail's event history show that Alice opened port 22."""
    ranges = {"items": [{"cidrIp": "0.0.0.0/0"}]}
    rule = {"ipProtocol": "tcp", "fromPort": 22, "toPort": 22, "ipRanges": ranges}
    identity = {"type": "IAMUser", "userName": "alice", "accountId": "123456789012", "principalId": "AIDA1"}
    record = {
        "eventID": "11111111-2222-3333-4444-555555555555",
        "eventTime": f"{now:%Y-%m-%dT%H:%M:%SZ}",
        "eventSource": "ec2.amazonaws.com",
        "eventName": "AuthorizeSecurityGroupIngress",
        "awsRegion": "us-east-1",
        "userAgent": "aws-cli/2.15.0",
        "userIdentity": identity | {"arn": "arn:aws:iam::123456789012:user/alice"},
        "requestParameters": {"groupId": group_id, "ipPermissions": {"items": [rule]}},
        "readOnly": False,
    }
    event = {f"E{name[1:]}": record[name] for name in ("eventSource", "eventName")}
    event |= {"EventId": record["eventID"], "EventTime": now, "CloudTrailEvent": json.dumps(record)}
    send = botocore.client.BaseClient._make_api_call

    def call(client, operation, request):
        if operation == "LookupEvents":
            return {"Events": [event]}
        return send(operation, request) if ismethod(send) else send(client, operation, request)

    monkeypatch.setattr(botocore.client.BaseClient, "_make_api_call", call)


def add_function_settings_and_kms(stack):
    """The first in-memory accounts had neither."""
    if hasattr(stack, "function_settings"):
        return
    stack.function_settings = {}
    read = stack._read

    def read_more(operation, *request):
        if operation in ("GenerateDataKey", "Decrypt"):
            key = request[0].get("CiphertextBlob") or os.urandom(32)
            return {"CiphertextBlob": key, "Plaintext": key[::-1]}
        response = read(operation, *request)
        if operation == "GetFunction":
            return {"Configuration": response["Configuration"] | stack.function_settings}
        return response

    stack._read = read_more


def use_removed_features(stack, run):
    if RELEASE == (0, 4):  # It kept a withdrawn acceptance.
        stack.accept("Ssh", "--reason", "hotfix")
        compute_id = importlib.import_module("driftwarden.core.finding_ids").compute_finding_id
        run("accept", compute_id(stack.id, *stack.locate("Ssh")), "--withdraw", "--yes")
    if (0, 4) <= RELEASE <= (0, 7):
        stack.objects[stack.ignore_file] += b'[reminders]\ncritical = "4h"\n'


@pytest.mark.parametrize("source", ["cdkd", "cloudformation"])
def test_stack(source, monkeypatch):
    """A listed stack with open, accepted, ignored, masked and closed findings."""
    kit = find_in_memory("watched_stack")
    names = {"cdkd": "WatchedStack", "cloudformation": "WatchedCloudFormationStack"}
    has_elements = RELEASE > (0, 1)
    monkeypatch.setenv("ATTRIBUTION", "true")
    if has_elements:
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
    stack = find_in_memory("watched_stack", names[source])(monkeypatch)
    add_function_settings_and_kms(stack)
    options = getattr(stack, "options", ())

    def scan():
        alerts = stack.scan(**({"attribution": True} if (0, 4) <= RELEASE < (0, 8) else {}))
        assert stack.response
        return alerts

    def run(*arguments):
        assert kit.invoke_cli_without_capsys(*arguments, *options).status == 0

    stack.function_settings = {"Timeout": 3, "MemorySize": 128}
    accepted = ["Queue"]
    edits = {"Queue": 90, "Group": 22, "Function": 2}
    if has_elements:
        declared = {"Function": {"Environment": {"Variables": DECLARED_SECRETS}}}
        build = kit._build_properties
        monkeypatch.setattr(kit, "_build_properties", lambda n, live: build(n, live) | declared.get(n, {}))
        stack.function_settings |= declared["Function"]
        stack.save_state(capture=False)
        for value in (0, 1):
            stack.live["Proxy"] = value
            scan()
        stack.live["Proxy"] = 0
        edits = {"Queue": 90, "Ssh": 1, "Admin": 1, "Cost": 1, "Function": 2}
        accepted = ["Queue:VisibilityTimeout", f"Role:{kit.LOCATIONS['Admin'][1]}", "Function:Timeout"]
    scan()

    stack.live |= edits
    stack.function_settings |= {"Timeout": 60, "MemorySize": 2048}
    if has_elements:
        stack.function_settings["Environment"] = {"Variables": LIVE_SECRETS}
    time.sleep(1.1)  # CloudTrail's times have whole seconds, and the write must follow the last scan.
    name_alice_as_author(monkeypatch, "sg-1", datetime.now(UTC))
    time.sleep(1.1)
    scan()
    for selector in accepted:
        reason = ("--reason", "incident 42") if has_elements else ()
        run("drift", "Shop", "--strict", "--accept", "--only", selector, "-y", *reason)
    if has_elements:
        stack.objects[getattr(stack, "ignore_file", kit.IGNORE_FILE)] = RULE_FILE
    if source == "cloudformation":
        use_removed_features(stack, run)
    scan()
    assert scan() == []
    account = {"live": stack.live, "function": stack.function_settings, "stacks": describe_stacks(stack)}
    save(source, stack.objects, now=datetime.now(UTC), **account)


def test_fleet(monkeypatch):
    """Two stacks of a fleet, with a critical, a medium and a low finding. The last waits for the digest."""
    estate = find_in_memory("tool_estate")
    create_fleet = find_in_memory("memory_fleet", "MemoryFleet")
    account = estate.MemoryAccount(monkeypatch)
    fleet = create_fleet(account, monkeypatch)
    if (0, 5) <= RELEASE < (0, 8):
        fleet.fields["attribution"] = True
    if RELEASE >= (0, 5):
        fleet.fields["connections"]["urgentTopicArn"] = "arn:aws:sns:us-east-1:123456789012:urgent"
    for name in ("Billing", "Shop"):
        account.deploy(name, Queue=estate.build_queue(name), Group=estate.build_security_group(f"sg-{name}"))
    fleet.run()

    account.get("Shop", "Group")["SecurityGroupIngress"].append(OPEN_PORT)
    account.get("Billing", "Queue")["VisibilityTimeout"] = 90
    account.get("Billing", "Group")["Tags"] = [{"Key": "Cost", "Value": "1"}]
    name_alice_as_author(monkeypatch, "sg-Shop", datetime.now(UTC) + fleet._offset + timedelta(minutes=1))
    assert fleet.run()
    assert fleet.run() == []
    live = {
        name: {item: account.get(name, item) for item in ("Queue", "Group")} for name in account.api.stacks
    }
    now = datetime.now(UTC) + fleet._offset
    save("fleet", account.objects, now=now, live=live, stacks=describe_stacks(account))


def test_fleet_on_moto(request, monkeypatch):
    """The releases before the in-memory fleet. Only the objects are recorded."""
    if RELEASE not in ((0, 2), (0, 3)):
        pytest.skip("not needed for this release")
    tests = find("", "tests.handlers.test_coordinate_fleet")
    harness = request.getfixturevalue("harness")
    monkeypatch.setenv("OWN_READER_ARN", tests.OWN_READER_ARN)
    fleet = tests.FleetHarness(harness)
    queue = fleet.deploy(tests.ACCOUNTS[0], "Shop")
    sqs = fleet.client(tests.ACCOUNTS[0], "sqs")
    sqs.set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "90"})
    fleet.run()
    save("fleet-objects", read_bucket(harness), now=datetime.now(UTC))


def test_months(monkeypatch):
    """The files of a finished month with one edit."""
    tests = find("", "tests.integration.write_pages.test_months")
    tests.go_to("02-01 00:00")
    shop = tests.Shop(monkeypatch)
    shop.scan_at("02-01 12:00")
    shop.scan_at("02-02 12:00", Ssh=1)
    tests.run_at("03-10 00:05")
    save("months", shop.objects, now=datetime.now(UTC), live=shop.live)


def describe_prose(name, age):
    text = f"Plum {age} {name}"
    if name.endswith("Machine"):
        state = {"Type": "Pass", "Parameters": {"word": text}, "End": True}
        return {"DefinitionString": json.dumps({"StartAt": "Say", "States": {"Say": state}})}
    return {"Description": text}


@pytest.mark.parametrize("shape", ["listed", "fleet"])
def test_prose(shape, monkeypatch):
    """Open, accepted, ignored and closed edits of descriptions and payloads. Each text starts with Plum."""
    if RELEASE < (0, 18):
        pytest.skip("not needed for this release")
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
    account = find_in_memory("tool_estate", "MemoryAccount")(monkeypatch)
    run = find_in_memory("commands", "run")
    clock = find("", "tests.support.clock")
    read = account._read

    def read_machine(operation, request):
        if operation == "DescribeStateMachine":
            return {"definition": account.resources[request["stateMachineArn"]]["DefinitionString"]}
        return read(operation, request)

    account._read = read_machine

    def scan():
        clock.advance(timedelta(days=1))
        schedule = {"scheduledTime": datetime.now(UTC).isoformat()}
        if shape == "fleet":
            return account.run_fleet(executionInput=schedule)
        return account.scan("Shop", **schedule)

    resources = {}
    for name in ("Open", "Accepted", "Pinned", "Ignored", "Undone", "UndoneLater"):
        resources[name] = ("AWS::Lambda::Function", name, describe_prose(name, "old"))
        arn = f"arn:aws:states:us-east-1:123456789012:stateMachine:{name}"
        resources[f"{name}Machine"] = (
            "AWS::StepFunctions::StateMachine",
            arn,
            describe_prose(f"{name}Machine", "old"),
        )
    queued = ("AWS::Lambda::Function", "Queued", describe_prose("Queued", "old"))
    account.deploy("Shop", **resources, Queued=queued)
    scan()
    for name in resources:
        account.get("Shop", name).update(describe_prose(name, "new"))
    assert ("Plum" in str(scan())) == (RELEASE == (0, 18))

    status = find("invoke_cli_without_capsys", "tests.support.cli.runner")("status", "--format", "json")
    ids = {item["logicalId"]: item["id"] for item in json.loads(status.out)["stacks"][0]["findings"]}
    assert ids.keys() == resources.keys()
    options = ("--reason", "agreed", "--yes")
    assert run("accept", ids["Accepted"], ids["AcceptedMachine"], *options).status == 0
    assert run("ignore", ids["Ignored"], ids["IgnoredMachine"], *options).status == 0
    account.objects["ignore.toml"] += PROSE_RULES
    for name in ("Undone", "UndoneMachine"):
        account.get("Shop", name).update(describe_prose(name, "old"))
    scan()
    account.get("Shop", "Queued").update(describe_prose("Queued", "new"))
    assert "Plum" not in str(scan()), "only the digest gets it"
    live = {"resources": account.resources, "types": account._types}
    save(f"prose-{shape}", account.objects, now=datetime.now(UTC), stacks=describe_stacks(account), **live)


def read_bucket(harness):
    return {key: harness.s3.get_object(Bucket="reports", Key=key)["Body"].read() for key in harness.stored()}


@pytest.mark.parametrize("scenario", ["reverted", "waiting"])
def test_gate(scenario, gate):
    """A request to revert a queue's timeout."""
    harness = getattr(gate, "harness", None) or gate.world
    harness.invoke({"stack": "Shop", "region": "us-east-1"})
    gate.drift("Orders")
    harness.invoke({"stack": "Shop", "region": "us-east-1"}, request_id="request-2")
    plan = gate.plan()
    steps = [("request_approval", "ask"), ("decide",), ("execute",), ("verify",), ("notify", "tell")]
    for names in steps if scenario == "reverted" else steps[:1]:
        next(getattr(gate, name) for name in names if hasattr(gate, name))(plan)
    executions = gate.states.executions if hasattr(gate, "states") else {}
    save(scenario, read_bucket(harness), now=datetime.now(UTC), plan=plan, executions=executions)
