"""Property-based test that the CLI and scanner leak no secret from randomly shaped resources."""

import random
from collections.abc import Callable, Mapping
from typing import Any

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.support.leaks.canaries import (
    ENCODINGS,
    MEMBER,
    REF_MEMBER,
    REF_MISSING,
    REF_SECURE,
    REF_UNKNOWN,
    REF_WHOLE,
    SECURE,
    WHOLE,
    make_canary,
    plant_secrets,
)
from tests.support.leaks.harness import STACK, LeakHarness
from tests.support.memory.memory_aws import build_client_error

Check = Callable[[Mapping[str, str]], None]
Pair = tuple[Any, Any]
"""A recorded value and the live one."""

KINDS = (
    "AWS::ApiGatewayV2::Api",
    "AWS::Batch::JobDefinition",
    "AWS::CodeBuild::Project",
    "AWS::ECS::TaskDefinition",
    "AWS::Events::Rule",
    "AWS::Glue::Job",
    "AWS::IAM::Role",
    "AWS::Lambda::Function",
    "AWS::RDS::DBInstance",
    "AWS::S3::Bucket",
    "AWS::SSM::Parameter",
    "AWS::StepFunctions::StateMachine",
)
KEYS = st.sampled_from(
    [
        "Name",
        "Value",
        "Key",
        "Id",
        "Environment",
        "Variables",
        "Tags",
        "Description",
        "PolicyDocument",
        "Items",
        "a.b",
    ]
)
CURRENT = {REF_WHOLE: WHOLE, REF_MEMBER: MEMBER, REF_SECURE: SECURE}
RESOLVED = st.sampled_from(sorted(CURRENT))
ROTATED = st.integers(0, 9).map(lambda number: make_canary(f"rotated{number}"))
SECRET_PAIRS: st.SearchStrategy[Pair] = st.one_of(
    RESOLVED.map(lambda ref: (ref, CURRENT[ref])),
    st.tuples(st.sampled_from([*CURRENT, REF_MISSING, REF_UNKNOWN, "***"]), ROTATED),
    RESOLVED.map(lambda ref: (f"x {ref} y", f"x {CURRENT[ref]} z")),
    st.tuples(RESOLVED, ROTATED).map(
        lambda pair: (f'{{"p":"{pair[0]}","n":1}}', f'{{"p":"{pair[1]}","n":2}}')
    ),
    st.sampled_from(sorted(ENCODINGS.values())).map(lambda text: ("plain", text)),
)
PLAIN_PAIRS: st.SearchStrategy[Pair] = st.sampled_from(
    [("a", "a"), ("a", "b"), (1, 2), (True, False), ("same", "same"), ([], ["x"]), ({}, {"k": "v"})]
)


def unzip_pairs(pairs: Any) -> Pair:
    """Split a container of pairs into a recorded container and a live container."""
    if isinstance(pairs, dict):
        return {key: pair[0] for key, pair in pairs.items()}, {key: pair[1] for key, pair in pairs.items()}
    return [pair[0] for pair in pairs], [pair[1] for pair in pairs]


CREDENTIALS: st.SearchStrategy[Pair] = st.tuples(
    st.sampled_from(["Password", "DbSecret", "AuthToken"]), ROTATED, ROTATED
).map(lambda three: ({three[0]: three[1]}, {three[0]: three[2]}))
NAMED: st.SearchStrategy[Pair] = st.tuples(st.sampled_from("ab"), SECRET_PAIRS | PLAIN_PAIRS).map(
    lambda named: ({"Name": named[0], "Value": named[1][0]}, {"Name": named[0], "Value": named[1][1]})
)
TREES: st.SearchStrategy[Pair] = st.recursive(
    SECRET_PAIRS | PLAIN_PAIRS | CREDENTIALS,
    lambda inner: (
        st.dictionaries(KEYS, inner, min_size=1, max_size=3).map(unzip_pairs)
        | st.lists(inner, max_size=3).map(unzip_pairs)
        | st.lists(NAMED, max_size=3).map(unzip_pairs)
    ),
    max_leaves=8,
)
RESOURCES = st.tuples(
    st.sampled_from(KINDS), st.dictionaries(KEYS, TREES, min_size=1, max_size=4).map(unzip_pairs)
)
STACKS = st.lists(RESOURCES, min_size=1, max_size=5)


def perturb(value: Any, rng: random.Random) -> Any:
    """Shuffle lists and randomly drop entries."""
    if isinstance(value, dict):
        return {key: perturb(item, rng) for key, item in value.items() if rng.random() < 0.95}
    if isinstance(value, list):
        items = [perturb(item, rng) for item in value if rng.random() < 0.95]
        rng.shuffle(items)
        return items
    return value


@settings(max_examples=15, deadline=None, suppress_health_check=list(HealthCheck))
@given(resources=STACKS, seed=st.integers(0, 2**16), unread=st.sampled_from(sorted(ENCODINGS.values())))
def test_no_placement_leaks(
    harness: LeakHarness, assert_no_leaks: Check, resources: list[tuple[str, Pair]], seed: int, unread: str
) -> None:
    rng = random.Random(seed)  # noqa: S311 - a reproducible disturbance, not a key
    harness.resources.clear()
    plant_secrets(harness)
    for number, (kind, (recorded, live)) in enumerate(resources):
        harness.add(f"R{number}", kind, recorded, perturb(live, rng))
    references = {"A": REF_WHOLE, "B": REF_SECURE, "C": REF_MEMBER}
    harness.add(
        "Unread",
        "AWS::SNS::Topic",
        references,
        build_client_error("InternalError", message=f"{unread} and {MEMBER}"),
    )
    harness.save()
    options = rng.choice([("--accept", "--yes"), ("--revert", "--yes"), ("--json", "--undeclared", "drift")])
    outputs = {
        "drift": harness.run_cli("drift", STACK),
        " ".join(options): harness.run_cli("drift", STACK, "--verbose", *options),
    }
    assert_no_leaks(outputs | harness.run_scanner())
