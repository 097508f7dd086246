"""Amazon States Language definition of a fleet run: discover stacks, scan them, summarize."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

from driftwarden.reports_bucket.keys import RUNS
from infra.states import OF_LAMBDA, State, Target, choice, invoke, retry

READ: Final = "arn:{partition}:states:::s3:getObject"
WRITE: Final = "arn:{partition}:states:::s3:putObject"


@dataclass(frozen=True, slots=True, kw_only=True)
class FleetRun:
    """Parameters of a fleet's state machine.

    The run stops when more than `tolerated_failure_percentage` of the scans fail. A redrive then continues
    with the failed and pending scans.
    """

    partition: str
    overseer: str
    scanner: str
    told: dict[str, Any]
    fleet: str
    at_once: int
    tolerated: int


def fleet_definition(run: FleetRun) -> dict[str, Any]:
    """Build the definition of the state machine that a fleet's schedule starts."""
    return {
        "Comment": "Scans the stacks of a fleet. Takes no input; redrive it after a failure.",
        "StartAt": "Discover",
        "States": {
            "Discover": {
                **_oversee(run, "discover", ("found", "bucket", "stacks")),
                "ResultPath": "$.discovered",
                "Next": "Any?",
            },
            "Any?": choice("$.discovered.found", {"NumericGreaterThan": 0}, "Scan", "SumUp"),
            "Scan": {**_scans(run), "ResultPath": None, "Next": "SumUp"},
            "SumUp": {**_oversee(run, "sumUp", ("totals", "report")), "End": True},
        },
    }


def _oversee(run: FleetRun, step: str, answer: tuple[str, ...]) -> State:
    target = Target(partition=run.partition, function=run.overseer)
    payload = {
        **run.told,
        "step": step,
        "run.$": "$$.Execution.Name",
        "started.$": "$$.Execution.StartTime",
    }
    return {**invoke(target, payload, answer), "Retry": [retry([*OF_LAMBDA, "PublishError"], 5, 4)]}


def _scans(run: FleetRun) -> State:
    """Build the Distributed Map with a single state per stack, because transitions are billed."""
    return {
        "Type": "Map",
        "Label": "Scan",
        "ItemReader": {
            "Resource": READ.format(partition=run.partition),
            "ReaderConfig": {"InputType": "JSONL"},
            "Parameters": {"Bucket.$": "$.discovered.bucket", "Key.$": "$.discovered.stacks"},
        },
        "MaxConcurrency": run.at_once,
        "ToleratedFailurePercentage": run.tolerated,
        "ItemProcessor": {
            "ProcessorConfig": {"Mode": "DISTRIBUTED", "ExecutionType": "STANDARD"},
            "StartAt": "ScanStack",
            "States": {
                "ScanStack": {
                    "Type": "Task",
                    "Resource": f"arn:{run.partition}:states:::lambda:invoke",
                    "Parameters": {"FunctionName": run.scanner, "Payload.$": "$"},
                    "OutputPath": "$.Payload",
                    "Retry": [retry(OF_LAMBDA, 10, 6) | {"MaxDelaySeconds": 300, "JitterStrategy": "FULL"}],
                    "End": True,
                }
            },
        },
        "ResultWriter": {
            "Resource": WRITE.format(partition=run.partition),
            "Parameters": {
                "Bucket.$": "$.discovered.bucket",
                "Prefix.$": f"States.Format('{RUNS}{run.fleet}/{{}}/results', $$.Execution.Name)",
            },
        },
    }
