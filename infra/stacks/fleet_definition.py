"""Amazon States Language definition of a fleet run: discover stacks, scan them, summarize."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

from driftwarden.reports.storage.keys import RUNS
from infra.shared.asl import (
    LAMBDA_SERVICE_ERRORS,
    LambdaTarget,
    State,
    build_choice,
    build_invoke_task,
    build_retrier,
)

S3_GET_OBJECT: Final = "arn:{partition}:states:::s3:getObject"
S3_PUT_OBJECT: Final = "arn:{partition}:states:::s3:putObject"


@dataclass(frozen=True, slots=True, kw_only=True)
class FleetMachineProps:
    """Parameters of a fleet's state machine.

    The run stops when more than `tolerated_failure_percentage` of the scans fail. A redrive then continues
    with the failed and pending scans.
    """

    partition: str
    coordinator_arn: str
    scanner_arn: str
    coordinator_input: dict[str, Any]
    fleet: str
    max_concurrency: int
    tolerated_failure_percentage: int


def build_fleet_definition(props: FleetMachineProps) -> dict[str, Any]:
    """Build the definition of the state machine that a fleet's schedule starts."""
    return {
        "Comment": "Scans the stacks of a fleet. Takes no input; redrive it after a failure.",
        "StartAt": "Discover",
        "States": {
            "Discover": {
                **_build_coordinator_task(props, "discover", ("found", "bucket", "stacks")),
                "ResultPath": "$.discovered",
                "Next": "Any?",
            },
            "Any?": build_choice("$.discovered.found", {"NumericGreaterThan": 0}, "Scan", "Summarize"),
            "Scan": {**_build_scan_map(props), "ResultPath": None, "Next": "Summarize"},
            "Summarize": {**_build_coordinator_task(props, "summarize", ("totals", "report")), "End": True},
        },
    }


def _build_coordinator_task(props: FleetMachineProps, step: str, result_keys: tuple[str, ...]) -> State:
    target = LambdaTarget(partition=props.partition, function=props.coordinator_arn)
    payload = {
        **props.coordinator_input,
        "step": step,
        "run.$": "$$.Execution.Name",
        "started.$": "$$.Execution.StartTime",
    }
    return {
        **build_invoke_task(target, payload, result_keys),
        "Retry": [build_retrier([*LAMBDA_SERVICE_ERRORS, "PublishError"], 5, 4)],
    }


def _build_scan_map(props: FleetMachineProps) -> State:
    """Build the Distributed Map with a single state per stack, because transitions are billed."""
    return {
        "Type": "Map",
        "Label": "Scan",
        "ItemReader": {
            "Resource": S3_GET_OBJECT.format(partition=props.partition),
            "ReaderConfig": {"InputType": "JSONL"},
            "Parameters": {"Bucket.$": "$.discovered.bucket", "Key.$": "$.discovered.stacks"},
        },
        "MaxConcurrency": props.max_concurrency,
        "ToleratedFailurePercentage": props.tolerated_failure_percentage,
        "ItemProcessor": {
            "ProcessorConfig": {"Mode": "DISTRIBUTED", "ExecutionType": "STANDARD"},
            "StartAt": "ScanStack",
            "States": {
                "ScanStack": {
                    "Type": "Task",
                    "Resource": f"arn:{props.partition}:states:::lambda:invoke",
                    "Parameters": {"FunctionName": props.scanner_arn, "Payload.$": "$"},
                    "OutputPath": "$.Payload",
                    "Retry": [
                        build_retrier(LAMBDA_SERVICE_ERRORS, 10, 6)
                        | {"MaxDelaySeconds": 300, "JitterStrategy": "FULL"}
                    ],
                    "End": True,
                }
            },
        },
        "ResultWriter": {
            "Resource": S3_PUT_OBJECT.format(partition=props.partition),
            "Parameters": {
                "Bucket.$": "$.discovered.bucket",
                "Prefix.$": f"States.Format('{RUNS}{props.fleet}/{{}}/results', $$.Execution.Name)",
            },
        },
    }
