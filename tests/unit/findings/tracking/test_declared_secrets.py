"""Whether an earlier finding's path is now a secret's, if that path names an element of a list."""

import pytest

from tests.support.findings.scans import make_evidence, make_scan
from tests.support.scanners import make_record

REFERENCE = "{{resolve:secretsmanager:peer}}"


def scan_queue(key, value, **fields):
    tags = [{"Key": "team", "Value": "shop"}, {"Key": key, "Value": value}]
    return make_evidence(make_scan(), records={"It": make_record("SQS::Queue", {"Tags": tags}, **fields)})


@pytest.mark.parametrize(
    ("path", "is_secret"), [("Tags.peer", True), ("Tags", True), ("Tags.team", False), ("Tags.added", False)]
)
@pytest.mark.parametrize(
    ("value", "leaves"), [("***", (("Tags", 1, "Value"),)), (REFERENCE, ())], ids=["NoEcho", "reference"]
)
def test_only_the_secret_tag_exposes_a_secret(value, leaves, path, is_secret):
    scan = scan_queue("peer", value, no_echo_leaves=leaves)
    assert scan.exposes_secret("It", path, "plum") is is_secret


def test_undeclared_tag_may_be_the_tag_with_a_secret_key():
    scan = scan_queue("***", "yes", no_echo_leaves=(("Tags", 1, "Key"),))
    assert scan.exposes_secret("It", "Tags.plum", "yes")
    assert not scan.exposes_secret("It", "Tags.team", "billing")
