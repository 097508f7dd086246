"""Tests for approving individual resources, paths and removals."""

from __future__ import annotations

import json
from typing import Any

import boto3
import pytest

from driftwarden.errors import AlreadyDecided, DriftwardenError, ForgedCall, NotInPlan, UsageError

SECRET = "correct-horse/battery+staple"


def attributes(gate: Any, name: str) -> dict[str, str]:
    answer = gate.world.sqs.get_queue_attributes(QueueUrl=gate.queues[name], AttributeNames=["All"])
    found: dict[str, str] = answer["Attributes"]
    return found


def tags(gate: Any, name: str) -> dict[str, str]:
    return dict(gate.world.sqs.list_queue_tags(QueueUrl=gate.queues[name]).get("Tags", {}))


@pytest.fixture
def edited(gate: Any) -> Any:
    """Give both queues two drifted properties, an undeclared delay and an undeclared tag."""
    gate.record(MaximumMessageSize=262_144)
    for url in gate.queues.values():
        gate.world.sqs.set_queue_attributes(
            QueueUrl=url,
            Attributes={"VisibilityTimeout": "120", "MaximumMessageSize": "2048", "DelaySeconds": "7"},
        )
        gate.world.sqs.tag_queue(QueueUrl=url, Tags={"made": "by hand"})
    gate.calls.recorded.clear()
    return gate


def asked(gate: Any) -> dict[str, Any]:
    plan: dict[str, Any] = gate.plan()
    gate.request_approval(plan)
    return plan


def carried_out(gate: Any, **decision: Any) -> dict[str, Any]:
    """Run an approval to completion. Return the run status and each resource's status."""
    plan = asked(gate)
    gate.decide(plan, **decision)
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan)
    (outcome,) = gate.list_documents("outcomes")
    found = {one["logicalId"]: one["status"] for one in outcome["results"]}
    return {"ending": outcome["ending"], **found}


class TestPaths:
    def test_only_selected_path_is_reverted(self, edited: Any) -> None:
        chosen = {"logicalId": "Orders", "paths": ["VisibilityTimeout"]}
        assert carried_out(edited, resources=[chosen]) == {"ending": "reverted", "Orders": "reverted"}
        after = attributes(edited, "Orders")
        assert (after["VisibilityTimeout"], after["MaximumMessageSize"]) == ("30", "2048")
        assert attributes(edited, "Returns")["VisibilityTimeout"] == "120"
        assert (after["DelaySeconds"], tags(edited, "Orders")) == ("7", {"made": "by hand"})

    def test_logical_id_overrides_paths(self, edited: Any) -> None:
        chosen = ["Orders", {"logicalId": "Orders", "paths": ["VisibilityTimeout"]}]
        assert carried_out(edited, resources=chosen)["ending"] == "reverted"
        assert attributes(edited, "Orders")["MaximumMessageSize"] == "262144"
        (decision,) = edited.list_documents("decisions")
        assert decision["resources"] == ["Orders"]

    @pytest.mark.parametrize(
        ("chosen", "said"),
        [
            ({"logicalId": "Orders", "paths": ["DelaySeconds"]}, "DelaySeconds of Orders.*Valid choices: "),
            ({"logicalId": "Orders", "paths": ["Visibility"]}, "Visibility of Orders"),
            ({"logicalId": "Nobody", "paths": ["VisibilityTimeout"]}, "does not contain: Nobody"),
        ],
    )
    def test_path_outside_plan_is_rejected(self, edited: Any, chosen: dict[str, Any], said: str) -> None:
        plan = asked(edited)
        with pytest.raises(NotInPlan, match=said):
            edited.decide(plan, resources=[chosen])
        assert edited.list_documents("decisions") == []

    @pytest.mark.parametrize(
        "resources",
        [
            [{"logicalId": "Orders"}],
            [{"logicalId": "Orders", "paths": []}],
            [{"logicalId": "Orders", "paths": ["["]}],
            [7],
            [["Orders"]],
            "Orders",
        ],
    )
    def test_malformed_selection_is_rejected(self, edited: Any, resources: Any) -> None:
        plan = asked(edited)
        with pytest.raises(UsageError):
            edited.decide(plan, resources=resources)
        assert edited.list_documents("decisions") == []

    def test_only_selected_path_is_verified(self, edited: Any) -> None:
        chosen = {"logicalId": "Orders", "paths": ["VisibilityTimeout"]}
        carried_out(edited, resources=[chosen])
        (proof,) = edited.list_documents("verifications")
        assert [(one["logicalId"], one["proof"]) for one in proof["resources"]] == [("Orders", "inSync")]


class TestRemovals:
    @pytest.mark.parametrize("decision", [{}, {"resources": ["Orders"]}, {"removals": []}])
    def test_nothing_is_removed_by_default(self, edited: Any, decision: dict[str, Any]) -> None:
        assert carried_out(edited, **decision)["ending"] == "reverted"
        assert (attributes(edited, "Orders")["DelaySeconds"], tags(edited, "Orders")) == (
            "7",
            {"made": "by hand"},
        )

    def test_logical_id_removes_all_its_undeclared_values(self, edited: Any) -> None:
        found = carried_out(edited, resources=[], removals=["Orders"])
        assert found == {"ending": "reverted", "Orders": "reverted"}
        after = attributes(edited, "Orders")
        assert (after["DelaySeconds"], tags(edited, "Orders")) == ("0", {})
        assert (after["VisibilityTimeout"], after["MaximumMessageSize"]) == ("120", "2048")
        assert tags(edited, "Returns") == {"made": "by hand"}

    def test_only_selected_value_is_removed(self, edited: Any) -> None:
        chosen = {"logicalId": "Orders", "paths": ["DelaySeconds"]}
        assert carried_out(edited, resources=[], removals=[chosen])["ending"] == "reverted"
        assert (attributes(edited, "Orders")["DelaySeconds"], tags(edited, "Orders")) == (
            "0",
            {"made": "by hand"},
        )

    def test_all_removes_every_undeclared_value(self, edited: Any) -> None:
        found = carried_out(edited, removals="all")
        assert found == {"ending": "reverted", "Orders": "reverted", "Returns": "reverted"}
        for name in ("Orders", "Returns"):
            after = attributes(edited, name)
            assert (after["VisibilityTimeout"], after["DelaySeconds"], tags(edited, name)) == ("30", "0", {})
        assert edited.plan()["outcome"] == "nothingToRevert"

    def test_revert_and_removal_select_independently(self, edited: Any) -> None:
        found = carried_out(edited, resources=["Orders"], removals=["Returns"])
        assert found == {"ending": "reverted", "Orders": "reverted", "Returns": "reverted"}
        assert (attributes(edited, "Orders")["VisibilityTimeout"], tags(edited, "Orders")) == (
            "30",
            {"made": "by hand"},
        )
        assert (attributes(edited, "Returns")["VisibilityTimeout"], tags(edited, "Returns")) == ("120", {})

    def test_plan_with_only_removals_requests_approval(self, gate: Any) -> None:
        gate.world.sqs.tag_queue(QueueUrl=gate.queues["Orders"], Tags={"made": "by hand"})
        plan = gate.plan()
        assert (plan["outcome"], plan["resources"], plan["removals"]) == ("planned", 0, 1)
        gate.request_approval(plan)
        with pytest.raises(UsageError, match="listed in removals"):
            gate.decide(plan)
        gate.decide(plan, by="d-2", removals=["Orders"])
        gate.execute(plan)
        assert tags(gate, "Orders") == {}

    def test_adding_removals_is_a_different_decision(self, edited: Any) -> None:
        plan = asked(edited)
        edited.decide(plan, resources=["Orders"])
        with pytest.raises(AlreadyDecided):
            edited.decide(plan, by="d-2", resources=["Orders"], removals=["Orders"])

    def test_value_added_after_approval_blocks_removal(self, edited: Any) -> None:
        plan = asked(edited)
        edited.decide(plan, resources=[], removals=["Orders"])
        edited.world.sqs.tag_queue(QueueUrl=edited.queues["Orders"], Tags={"later": "by hand"})
        edited.calls.recorded.clear()
        edited.execute(plan)
        assert edited.calls.writes == []
        (result,) = edited.list_documents("results")
        assert result["status"] == "changedSincePlanned"
        assert "its undeclared values changed" in result["reason"]

    def test_completed_removal_is_not_repeated(self, edited: Any) -> None:
        plan = asked(edited)
        edited.decide(plan, resources=[], removals=["Orders"])
        edited.execute(plan)
        edited.calls.recorded.clear()
        edited.execute(plan)
        assert edited.calls.writes == []

    def test_rejection_cannot_list_removals(self, edited: Any) -> None:
        plan = asked(edited)
        with pytest.raises(UsageError, match="applies to the whole plan"):
            edited.decide(plan, "reject", removals=["Orders"])


class TestForgedConsent:
    def forge(self, gate: Any, **fields: Any) -> None:
        (key,) = (key for key in gate.world.stored() if key.startswith("decisions/"))
        forged = {**gate.world.report(key), **fields}
        gate.world.s3.put_object(Bucket="reports", Key=key, Body=json.dumps(forged))

    @pytest.mark.parametrize(
        "fields",
        [
            {"removals": ["Orders"]},
            {"resources": ["Orders", "Returns"]},
            {"resources": [{"logicalId": "Orders", "paths": ["MaximumMessageSize"]}]},
        ],
    )
    def test_widened_decision_causes_no_writes(self, edited: Any, fields: dict[str, Any]) -> None:
        plan = asked(edited)
        edited.decide(plan, resources=[{"logicalId": "Orders", "paths": ["VisibilityTimeout"]}])
        self.forge(edited, **fields)
        with pytest.raises(ForgedCall):
            edited.execute(plan)
        assert edited.calls.writes == []

    def test_malformed_execution_input_is_rejected(self, edited: Any) -> None:
        plan = asked(edited)
        edited.decide(plan, resources=["Orders"])
        (decided,) = (arn for arn in edited.states.executions if arn.endswith(":d-1"))
        execution = edited.states.executions[decided]
        execution["input"] = json.dumps({**json.loads(execution["input"]), "removals": {"Orders": 1}})
        with pytest.raises(ForgedCall):
            edited.execute(plan)
        assert edited.calls.writes == []


class TestTheNotice:
    def notice(self, gate: Any) -> tuple[dict[str, Any], str]:
        asked(gate)
        (alert,) = gate.world.alerts()
        return json.loads(alert["Message"]), alert["Message"]

    def test_lists_undeclared_values_and_removal_input(self, edited: Any) -> None:
        told, _ = self.notice(edited)
        assert [one["logicalId"] for one in told["removals"]] == ["Orders", "Returns"]
        items = {item["path"]: item for item in told["removals"][0]["items"]}
        assert items["DelaySeconds"]["from"] == 7
        assert items["Tags"]["how"] == "UntagQueue"
        assert told["decide"]["approveRemovals"]["removals"] == ["Orders"]
        assert "removals" not in told["decide"]["approve"]
        assert any("if DelaySeconds is removed" in one["warning"] for one in told["warnings"])

    def test_example_input_is_accepted(self, edited: Any) -> None:
        told, _ = self.notice(edited)
        plan = {"planId": told["planId"], "name": f"{told['planId']}-1", "number": 1}
        given = {name: told["decide"]["approveRemovals"][name] for name in ("resources", "removals")}
        assert edited.decide(plan, **given)["removals"] == 1

    def test_undeclared_secret_is_redacted(self, gate: Any) -> None:
        boto3.client("secretsmanager").create_secret(Name="db", SecretString=json.dumps({"password": SECRET}))
        reference = "{{resolve:secretsmanager:db:SecretString:password}}"
        gate.record(Tags=[{"Key": "login", "Value": reference}])
        for url in gate.queues.values():
            gate.world.sqs.tag_queue(QueueUrl=url, Tags={"login": SECRET, "copy": f"x{SECRET}"})
            gate.world.sqs.set_queue_attributes(QueueUrl=url, Attributes={"DelaySeconds": "7"})
        plan = asked(gate)
        gate.decide(plan, removals="all", resources=[])
        gate.execute(plan)
        gate.verify(plan)
        gate.notify(plan)
        assert attributes(gate, "Orders")["DelaySeconds"] == "0"
        world = gate.world
        stored = "".join(world.body(key) for key in world.stored())
        everything = "".join((stored, json.dumps(world.alerts()), world.log(), world.printed()))
        assert "DelaySeconds" in everything
        assert "battery" not in everything


def test_malformed_removals_give_clear_error(edited: Any) -> None:
    plan = asked(edited)
    odd: list[Any] = [None, 0, {}, "some", ["Orders", None], [{}], [{"logicalId": "Orders", "paths": [1]}]]
    for number, removals in enumerate(odd):
        with pytest.raises(DriftwardenError) as refusal:
            edited.decide(plan, by=f"odd-{number}", removals=removals)
        assert "Traceback" not in str(refusal.value)
    assert edited.list_documents("decisions") == []
