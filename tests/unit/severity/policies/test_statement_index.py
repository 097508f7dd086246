"""`StatementIndex` against a reference that tries every request on every statement."""

import random
from fnmatch import fnmatchcase
from itertools import product

from driftwarden.severity.policies.scope import StatementIndex

BUCKET = "arn:aws:s3:::"
ACTIONS = ["s3:getobject", "s3:getbucketacl", "s3:putobject"]
RESOURCES = [BUCKET + name for name in ("a", "a/b", "a/c", "ab/c", "b")]
ACTION_PATTERNS = [*ACTIONS, "*", "s3:*", "s3:get*"]
RESOURCE_PATTERNS = [*RESOURCES, "*", f"{BUCKET}a*", f"{BUCKET}a/*", f"{BUCKET}ab/?", "arn:*:s3:::a/b"]
ACCOUNTS = ["111122223333", "444455556666"]
REQUESTS = list(product(["Allow", "Deny"], ACCOUNTS, ACTIONS, RESOURCES))


def build_statement(rng):
    return {
        "Effect": rng.choice(["Allow", "Allow", "Deny"]),
        "Principal": {"AWS": rng.sample([*ACCOUNTS, "*"], rng.randint(1, 2))},
        "Action": rng.sample(ACTION_PATTERNS, rng.randint(1, 2)),
        rng.choice(["Resource"] * 5 + ["NotResource"]): rng.sample(RESOURCE_PATTERNS, rng.randint(1, 3)),
    }


def matches(value, patterns):
    return any(fnmatchcase(value, pattern) for pattern in patterns)


def list_requests(*statements):
    return {
        (effect, account, action, resource)
        for effect, account, action, resource in REQUESTS
        for item in statements
        if item["Effect"] == effect
        and matches(account, item["Principal"]["AWS"])
        and matches(action, item["Action"])
        and matches(resource, item.get("Resource", ["*"]))
        and not matches(resource, item.get("NotResource", []))
    }


def iter_policies():
    rng = random.Random(1)  # noqa: S311
    for _ in range(60):
        yield rng, [build_statement(rng) for _ in range(rng.randint(0, 12))]


def test_uncovered_parts_have_every_new_request_and_add_none():
    for rng, policy in iter_policies():
        index, known = StatementIndex(policy), list_requests(*policy)
        for statement in (build_statement(rng) for _ in range(8)):
            requests = list_requests(statement)
            assert requests - known <= list_requests(*index.find_uncovered([statement])) <= requests


def test_single_request_is_covered_exactly_if_a_statement_applies_to_it():
    for rng, policy in iter_policies():
        index, known = StatementIndex(policy), list_requests(*policy)
        for request in rng.sample(REQUESTS, 12):
            effect, account, action, resource = request
            statement = {
                "Effect": effect,
                "Principal": {"AWS": [account]},
                "Action": [action],
                "Resource": [resource],
            }
            assert index.covers(statement) == (request in known), (statement, policy)
