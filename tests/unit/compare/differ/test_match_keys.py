"""Keys leave out only the pairs of list elements that the differ rejects, and most of those."""

from functools import partial
from itertools import product
from random import Random

import pytest

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.element_differences import split_difference
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, ResourceState, SecretText
from driftwarden.core.pairing import find_unmatched
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.resources.schema.store import list_known_types

ACCOUNT = "111122223333"
KEY = "1234abcd-12ab-34cd-56ef-1234567890ab"
LOGS = f"arn:aws:logs:eu-west-1:{ACCOUNT}:log-group:app"
SECRET = f"arn:aws:secretsmanager:eu-west-1:{ACCOUNT}:secret:db"
SPELLINGS = [
    (6, "6", "06", "6.0", 6.0, "tcp", "TCP", -1),
    (1, True, "true", "True", 0, False, "", "enabled"),
    ("10.0.0.7/24", "10.0.0.0/24", "2001:DB8:0::/32", "2001:db8::/32", " 10.0.0.0/24"),
    ("web", "Web", "web.", "custom:web", "s3://web", "https://web", f"arn:aws:iam::{ACCOUNT}:role/web"),
    ("alias/web", KEY, f"arn:aws:kms:eu-west-1:{ACCOUNT}:key/{KEY}", "/hostedzone/Z1", "Z1"),
    (LOGS, f"{LOGS}:*", SECRET, f"{SECRET}-AbC123", ACCOUNT, f"arn:aws:iam::{ACCOUNT}:root"),
    ("???", "äöü", "****", SecretText("äöü"), UNKNOWN, None, "lowest-price", "lowestPrice"),
    ('{"a": 1}', '{"a":1}', "a: 1", "8.0", "8.0.36", "LATEST", "rate(1 hour)", "rate(60 minutes)"),
]
"""Each has values that some rule takes for the same."""


def build_differ(resource_type, **properties):
    record = ResourceState(
        logical_id="It", resource_type=resource_type, physical_id="it", properties=properties
    )
    context = ComparisonContext(region="eu-west-1", account_id=ACCOUNT, siblings={})
    return ResourceDiffer.from_record(record, properties, context)


def iter_lists(prop):
    if "array" in prop.shape.json_types:
        yield prop
    elif len(prop.path) < 3:
        for name in prop.shape.properties:
            yield from iter_lists(prop.get_child(name))


def build_variants(prop, random):
    """Return values of a property that differ in one place, or lack it."""
    if len(prop.schema_path) < 8 and "array" in prop.shape.json_types:
        items = [item for item in build_variants(prop.element, random) if item is not ABSENT]
        return [*([item] for item in items[:5]), items[:2], items[1::-1], [], ABSENT]
    if len(prop.schema_path) < 8 and prop.shape.properties:
        name, other = random.choices(list(prop.shape.properties), k=2)
        rest = {other: random.choice(["x", "x", False])}
        values = build_variants(prop.get_child(name), random)
        return [rest if value is ABSENT else rest | {name: value} for value in values] + [{}, ABSENT]
    return [*random.choice(SPELLINGS), ABSENT]


def check_keys(resource_type, rounds):
    """Return how many unequal pairs matched, and how many pairs the keys ruled out."""
    random = Random(resource_type)  # noqa: S311
    differ = build_differ(resource_type)
    matched = ruled_out = 0
    for prop, _ in product(iter_lists(differ.root), range(rounds)):
        keys = differ.build_match_keys(prop)
        values = [value for value in build_variants(prop.element, random) if value is not ABSENT]
        sides = ([(value, get_keys(value)) for value in values] for get_keys in keys)
        for (expected, first), (live, second) in product(*sides):
            is_match = differ.matches_template(prop.element, expected, live)
            has_conflict = any(second.get(place, key) != key for place, key in first.items())
            assert not (is_match and has_conflict), (resource_type, prop.path, expected, live)
            matched += is_match and expected != live
            ruled_out += has_conflict
    return matched, ruled_out


@pytest.mark.parametrize(
    ("resource_type", "rounds"),
    [
        ("AWS::EC2::SecurityGroup", 60),
        ("AWS::ECS::TaskDefinition", 8),
        ("AWS::ElasticLoadBalancingV2::ListenerRule", 15),
        ("AWS::S3::Bucket", 6),
    ],
)
def test_elements_that_match_have_no_conflicting_keys(resource_type, rounds):
    matched, ruled_out = check_keys(resource_type, rounds)
    assert matched > 50
    assert ruled_out > 50


@pytest.mark.slow
def test_no_list_of_any_type_has_conflicting_keys_for_a_match():
    assert sum(check_keys(name, 1)[1] for name in sorted(list_known_types())) > 10_000


def split_rules(declared, live):
    differ = build_differ("AWS::EC2::SecurityGroup", SecurityGroupIngress=declared)
    whole = Difference(path=("SecurityGroupIngress",), expected=declared, live=live)
    return split_difference(differ, {"SecurityGroupIngress": live}, whole)


@pytest.mark.parametrize("has_keys", [False, True])
def test_range_in_another_form_is_paired_among_many_edited_ones(has_keys):
    """The edited ranges share more words with the declared one than its stored form does."""
    declared = [*(f"172.16.{number}.0/24" for number in range(100)), "10.77.77.77/255.0.0.0"]
    live = [*(f"10.77.{number}.0/24" for number in range(100)), "10.0.0.0/8"]
    differ = build_differ("AWS::WAFv2::IPSet", Addresses=declared)
    prop = differ.root.get_child("Addresses")
    keys = [differ.build_match_keys(prop)] if has_keys else []
    matches = partial(differ.is_equivalent, prop.element)
    assert find_unmatched(declared, live, matches, *keys) == (declared[:-1], live[:-1])


@pytest.mark.parametrize(
    "build",
    [
        lambda number: {"CidrIp": f"10.0.{number}.0/24"},
        lambda number: {"CidrIp": "10.0.0.0/8", "FromPort": number, "ToPort": number},
        lambda number: (
            {"SourceSecurityGroupId": f"sg-{number}"} if number % 2 else {"CidrIp": f"10.0.0.{number}/32"}
        ),
    ],
)
def test_edited_rules_are_not_each_compared_with_all_others(build, monkeypatch):
    tests = []
    is_equivalent = ResourceDiffer.is_equivalent
    monkeypatch.setattr(
        ResourceDiffer, "is_equivalent", lambda *values: tests.append(values) or is_equivalent(*values)
    )
    rules = [{"IpProtocol": "tcp", "FromPort": 443, "ToPort": 443} | build(number) for number in range(200)]
    assert len(split_rules(rules[:100], rules[100:])) == 200
    assert len(tests) < 500
