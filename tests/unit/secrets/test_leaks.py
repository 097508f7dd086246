"""Property-based tests that masked changes contain no secret, wherever it is placed."""

import json
import random
from collections.abc import Callable, Iterator, Mapping
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.model import ABSENT, UNKNOWN, NotComparedCause, PropertyPath
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.resolve.fetch import Resolution, UnresolvedReference
from tests.support.scanners import make_record
from tests.support.secrets.builders import build_findings

pytestmark = pytest.mark.slow

CURRENT = ("canary-current-one-4f1", 'canary "current" two/4f2', "canary-current-three-4f3")
ROTATED = "zanary-rotated-8d7"
PLAIN = "zanary-observed-5c3"
TOKENS = tuple(f"{{{{resolve:secretsmanager:{name}}}}}" for name in ("one", "two", "three"))

Resolve = Callable[..., ResolvedBaseline]

SECRET_LEAVES = st.one_of(
    st.sampled_from(TOKENS),
    st.sampled_from(TOKENS).map(lambda token: f"db://user:{token}@host"),
    st.tuples(st.sampled_from(TOKENS), st.sampled_from(TOKENS)).map(lambda pair: f"{pair[0]}-{pair[1]}"),
    st.sampled_from(TOKENS).map(lambda token: json.dumps({"user": "ann", "deep": [{"pw": token}]})),
    st.just("***"),
)
PLAIN_LEAVES = st.sampled_from(["live", "blue", "", 1, True, None, "10.0.0.0/8"])
NAMES = st.sampled_from(["Name", "Value", "Key", "Id", "Mode", "Environment", "Items"])
TREES = st.recursive(
    SECRET_LEAVES | PLAIN_LEAVES | PLAIN_LEAVES,
    lambda inner: (
        st.lists(inner, max_size=4)
        | st.dictionaries(NAMES, inner, max_size=4)
        | st.lists(st.fixed_dictionaries({"Name": st.sampled_from("abc"), "Value": inner}), max_size=3)
    ),
    max_leaves=12,
)
PROPERTY_MAPS = st.dictionaries(NAMES, TREES, min_size=1, max_size=4)


def rotate_secrets(value: Any) -> Any:
    """Replace every secret with a value that the redactor does not know."""
    if isinstance(value, Mapping):
        return {key: rotate_secrets(item) for key, item in value.items()}
    if isinstance(value, list):
        return [rotate_secrets(item) for item in value]
    if isinstance(value, str) and ("{{resolve:" in value or value == "***"):
        return json.dumps({"pw": ROTATED}) if value.startswith('{"') else f"x{ROTATED}"
    return value


def perturb(value: Any, rng: random.Random) -> Any:
    """Randomly reorder and resize lists, drop keys and change non-string values."""
    if isinstance(value, Mapping):
        items = [(k, perturb(v, rng)) for k, v in value.items() if k == "Name" or rng.random() < 0.9]
        rng.shuffle(items)
        return dict(items)
    if isinstance(value, list):
        items_ = [perturb(item, rng) for item in value if rng.random() < 0.9]
        if not all(isinstance(item, Mapping) for item in value) or rng.random() < 0.5:
            items_ += rng.sample(value, k=min(1, len(value)))
        rng.shuffle(items_)
        return items_
    return value if isinstance(value, str) or rng.random() < 0.7 else "edited"


def generate_changes(
    recorded: Any, live: Any, rng: random.Random, path: PropertyPath = ()
) -> Iterator[Difference]:
    """Yield changes at random granularity: whole objects, leaves, indexed or sorted lists."""
    if recorded is UNKNOWN or recorded == live:
        return
    if isinstance(recorded, Mapping) and isinstance(live, Mapping) and (not path or rng.random() < 0.8):
        for key in {**recorded, **live}:
            yield from generate_changes(recorded.get(key, ABSENT), live.get(key, ABSENT), rng, (*path, key))
    elif isinstance(recorded, list) and isinstance(live, list) and rng.random() < 0.5:
        for index in range(max(len(recorded), len(live))):
            recorded_item = recorded[index] if index < len(recorded) else ABSENT
            live_item = live[index] if index < len(live) else ABSENT
            yield from generate_changes(recorded_item, live_item, rng, (*path, index))
    elif isinstance(recorded, list) and rng.random() < 0.5:
        yield Difference(
            path=path,
            expected=sorted(recorded, key=str.__len__) if are_strings(recorded) else recorded[::-1],
            live=live,
        )
    elif (documents := parse_both(recorded, live)) is not None:
        yield from generate_changes(*documents, rng, path)
    else:
        yield Difference(path=path, expected=recorded, live=live)


def parse_both(recorded: Any, live: Any) -> tuple[Any, Any] | None:
    try:
        return json.loads(recorded), json.loads(live)
    except TypeError, ValueError:
        return None


def are_strings(values: list[Any]) -> bool:
    return all(isinstance(value, str) for value in values)


def dump_output(changes: tuple[Finding, ...], baseline: ResolvedBaseline) -> str:
    assert all(not isinstance(change.expected, str) or type(change.expected) is str for change in changes)
    printable = [(list(c.path), c.expected, c.live, repr(c)) for c in changes]
    return json.dumps(printable, default=repr) + repr(baseline) + baseline.reason


@pytest.mark.parametrize("resolvable", [True, False], ids=["resolved", "unresolvable"])
@settings(max_examples=150, suppress_health_check=[HealthCheck.function_scoped_fixture], deadline=None)
@given(bag=PROPERTY_MAPS, seed=st.integers(0, 10**6), observed=st.booleans())
def test_no_placement_leaks(
    resolve_with: Resolve,
    leaks: Callable[[str, str], bool],
    resolvable: bool,
    bag: Any,
    seed: int,
    observed: bool,
) -> None:
    rng = random.Random(seed)  # noqa: S311 - a reproducible disturbance, not a key
    record = make_record("Test::Thing", bag, replace_with_plaintext(bag) if observed else None)
    refused = UnresolvedReference(cause=NotComparedCause.REFUSED, reason="refused")
    resolutions: dict[str, Resolution | str] = dict(
        zip(("one", "two", "three"), CURRENT if resolvable else [refused] * 3, strict=True)
    )
    baseline = resolve_with(record, **resolutions)
    live = perturb(rotate_secrets(bag), rng)
    output = dump_output(
        build_findings(generate_changes(baseline.values, live, rng), baseline, record), baseline
    )
    for canary in (*CURRENT, ROTATED, PLAIN):
        assert canary not in output
        assert not leaks(output, canary)


def replace_with_plaintext(value: Any) -> Any:
    """Simulate older state, which has observed plaintext in place of references."""
    if isinstance(value, Mapping):
        return {key: replace_with_plaintext(item) for key, item in value.items()}
    if isinstance(value, list):
        return [replace_with_plaintext(item) for item in value]
    return PLAIN if isinstance(value, str) and "{{resolve:" in value else value


@settings(max_examples=60, suppress_health_check=[HealthCheck.function_scoped_fixture], deadline=None)
@given(bag=PROPERTY_MAPS, place=st.sampled_from(["Note", "Policy", "Key"]))
def test_an_untouched_resource_compares_equal(resolve_with: Resolve, bag: Any, place: str) -> None:
    record = make_record("Test::Thing", {**bag, place: "x"})
    baseline = resolve_with(record, one=CURRENT[0], two=CURRENT[1], three=CURRENT[2])
    assert baseline.values == resolve_tokens({**bag, place: "x"})


def resolve_tokens(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: resolve_tokens(item) for key, item in value.items()}
    if isinstance(value, list):
        return [resolve_tokens(item) for item in value]
    if value == "***":
        return UNKNOWN  # cdkd recorded a mask, so nothing says what it deployed.
    if isinstance(value, str):
        for token, secret in zip(TOKENS, CURRENT, strict=True):
            value = value.replace(token, secret)
    return value
