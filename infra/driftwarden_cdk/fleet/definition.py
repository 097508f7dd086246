"""Amazon States Language definition of a fleet run: discover stacks, scan them, summarize."""

from dataclasses import dataclass
from typing import Any, Final

from driftwarden.storage.keys import RUNS

from ..shared.asl import (
    LAMBDA_INVOKE,
    LAMBDA_SERVICE_ERRORS,
    LambdaTarget,
    State,
    build_catcher,
    build_choice,
    build_invoke_task,
    build_retrier,
)

S3_GET_OBJECT: Final = "arn:{partition}:states:::s3:getObject"
S3_PUT_OBJECT: Final = "arn:{partition}:states:::s3:putObject"
MAX_UNSHARDED_ACCOUNTS: Final = 25
"""Number of accounts whose stacks the discovery step lists by itself."""
_COORDINATOR_RETRIES: Final = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class FleetMachineProps:
    """Parameters of a fleet's state machine.

    No failed scan or listing stops the run. The summary reports the stacks that were not scanned. If
    `is_sharded`, concurrent invocations list the accounts before the discovery step. If `is_manual`, the
    coordinator does not get the execution's input, so the caller cannot claim to be the schedule.
    """

    partition: str
    coordinator_arn: str
    scanner_arn: str
    coordinator_input: dict[str, Any]
    fleet: str
    max_concurrency: int
    is_sharded: bool = False
    is_manual: bool = False


def build_fleet_definition(props: FleetMachineProps) -> dict[str, Any]:
    """Build the definition of a fleet's state machine."""
    first_state = "Discover"
    listing_states = {}
    shards = {}
    if props.is_sharded:
        first_state = "ListAccounts"
        listing_states = _build_listing_states(props)
        shards = {"shards.$": "$.accounts.shards"}

    return {
        "Comment": "Scans the stacks of a fleet. Takes no input; redrive it after a failure.",
        "StartAt": first_state,
        "States": {
            **listing_states,
            "Discover": {
                **_build_coordinator_task(props, "discover", ("found", "bucket", "regions"), shards),
                "ResultPath": "$.discovered",
                "Next": "Any?",
            },
            "Any?": build_choice("$.discovered.found", {"NumericGreaterThan": 0}, "Scan", "Summarize"),
            "Scan": {
                **_build_region_map(props),
                "Catch": [build_catcher(["States.ALL"], "Summarize")],
                "Next": "Summarize",
            },
            "Summarize": {**_build_coordinator_task(props, "summarize", ("totals", "report")), "End": True},
        },
    }


def _build_listing_states(props: FleetMachineProps) -> dict[str, State]:
    """Build the states that list the accounts and then their stacks. The results are passed through S3."""
    shard = _build_coordinator_task(props, "list", (), {"shard.$": "$.shard", "shards.$": "$.shards"})
    del shard["ResultSelector"]
    return {
        "ListAccounts": {
            **_build_coordinator_task(props, "accounts", ("shards",)),
            "ResultPath": "$.accounts",
            "Next": "ListStacks",
        },
        "ListStacks": {
            "Type": "Map",
            "ItemsPath": "$.accounts.shards",
            "ItemSelector": {"shard.$": "$$.Map.Item.Value", "shards.$": "$.accounts.shards"},
            "ItemProcessor": {
                "ProcessorConfig": {"Mode": "INLINE"},
                "StartAt": "ListShard",
                "States": {
                    "ListShard": {
                        **shard,
                        "OutputPath": "$.Payload",
                        "Catch": [build_catcher(["States.ALL"], "SkipShard")],
                        "End": True,
                    },
                    # Discovery reports the accounts of a shard without results as unreadable.
                    "SkipShard": {"Type": "Pass", "Result": {}, "End": True},
                },
            },
            "ResultPath": None,
            "Next": "Discover",
        },
    }


def _build_coordinator_task(
    props: FleetMachineProps, step: str, result_keys: tuple[str, ...], fields: State | None = None
) -> State:
    target = LambdaTarget(partition=props.partition, function=props.coordinator_arn)
    payload = {
        **props.coordinator_input,
        **(fields or {}),
        "step": step,
        "run.$": "$$.Execution.Name",
        "started.$": "$$.Execution.StartTime",
        "retryCount.$": "$$.State.RetryCount",
        "maxRetries": _COORDINATOR_RETRIES,
    }
    if not props.is_manual:
        payload["executionInput.$"] = "$$.Execution.Input"
    return {
        **build_invoke_task(target, payload, result_keys),
        "Retry": [
            build_retrier([*LAMBDA_SERVICE_ERRORS, "PublishError"], seconds=5, attempts=_COORDINATOR_RETRIES)
        ],
    }


def _build_region_map(props: FleetMachineProps) -> State:
    """Build a map over the groups of regions that discovery wrote, each of which is a map over its stacks.

    API quotas apply per account and region, and a map has only one concurrency limit.
    """
    stack_map = {
        **_build_s3_map(props, "$.bucket", "$.key", "$.results", "ScanStack", _build_scan_task(props)),
        "Label": "Region",
        # Each scan uses up to half of a quota.
        "MaxConcurrency": 1,
        "End": True,
    }
    results = f"States.Format('{RUNS}{props.fleet}/{{}}/results', $$.Execution.Name)"
    return {
        **_build_s3_map(
            props, "$.discovered.bucket", "$.discovered.regions", results, "ScanRegion", stack_map
        ),
        "Label": "Scan",
        "MaxConcurrency": props.max_concurrency,
    }


def _build_s3_map(
    props: FleetMachineProps, bucket: str, key: str, results: str, name: str, state: State
) -> State:
    """Build a Distributed Map that runs a single state for each line of a JSON Lines file.

    Args:
        props: The state machine's parameters.
        bucket: JSONPath of the bucket's name.
        key: JSONPath of the file's key.
        results: JSONPath or intrinsic function that gives the key prefix of the results.
        name: Name of the state.
        state: The state. There is only one because transitions are billed.
    """
    return {
        "Type": "Map",
        "ItemReader": {
            "Resource": S3_GET_OBJECT.format(partition=props.partition),
            "ReaderConfig": {"InputType": "JSONL"},
            "Parameters": {"Bucket.$": bucket, "Key.$": key},
        },
        "ItemProcessor": {
            "ProcessorConfig": {"Mode": "DISTRIBUTED", "ExecutionType": "STANDARD"},
            "StartAt": name,
            "States": {name: state},
        },
        "ResultWriter": {
            "Resource": S3_PUT_OBJECT.format(partition=props.partition),
            "Parameters": {"Bucket.$": bucket, "Prefix.$": results},
        },
        "ToleratedFailurePercentage": 100,
        "ResultPath": None,
    }


def _build_scan_task(props: FleetMachineProps) -> State:
    return {
        "Type": "Task",
        "Resource": LAMBDA_INVOKE.format(partition=props.partition),
        "Parameters": {"FunctionName": props.scanner_arn, "Payload.$": "$"},
        "OutputPath": "$.Payload",
        "Retry": [
            build_retrier(LAMBDA_SERVICE_ERRORS, seconds=10, attempts=6)
            | {"MaxDelaySeconds": 300, "JitterStrategy": "FULL"}
        ],
        "End": True,
    }
