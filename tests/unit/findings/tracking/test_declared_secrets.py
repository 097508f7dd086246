"""Whether an earlier finding's path is now a secret's, if that path names an element of a list."""

from types import SimpleNamespace

import pytest

from tests.support.findings.scans import make_evidence, make_scan
from tests.support.scanners import make_record

REFERENCE = "{{resolve:secretsmanager:peer}}"


def scan_queue(key, value, during_deploy=False, **fields):
    tags = [{"Key": "team", "Value": "shop"}, {"Key": key, "Value": value}]
    record = make_record("SQS::Queue", {"Tags": tags}, **fields)
    return make_evidence(make_scan(during_deploy=during_deploy), records={"It": record})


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


@pytest.mark.parametrize(("during_deploy", "is_secret"), [(False, True), (True, False)])
def test_unknown_value_may_be_a_secret_unless_the_stack_is_being_updated(during_deploy, is_secret):
    scan = scan_queue("peer", "{{unknown:Database.Password}}", during_deploy)
    assert scan.exposes_secret("It", "Tags.peer", "plum") is is_secret
    assert not scan.exposes_secret("It", "Tags.team", "billing")


@pytest.mark.parametrize(("path", "is_secret"), [("Tags.peer", True), ("Tags.team", False)])
def test_earlier_value_of_a_tag_that_is_now_no_echo_may_be_secret(path, is_secret):
    scan = scan_queue("peer", "***", no_echo_leaves=(("Tags", 1, "Value"),))
    assert scan.may_be_secret(SimpleNamespace(logical_id="It", path=path)) is is_secret
