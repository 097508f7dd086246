"""Tags, attributes, rules and policies are findings of their own, before and after deploys."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import Wildcard, format_path, parse_path
from driftwarden.core.model import Acceptance, ResourceState
from driftwarden.core.selector import ResourceSelector
from tests.support.scan.captures import ScannerMemory
from tests.support.scan.elements import BALANCER, GROUP, MANAGED, SECRET, pair, rule
from tests.support.scanners import make_record, scan_offline

pytestmark = pytest.mark.slow


def policy(name: str, action: str) -> dict[str, Any]:
    return {
        "PolicyName": name,
        "PolicyDocument": {"Statement": [{"Effect": "Allow", "Action": action, "Resource": "*"}]},
    }


LISTS = {
    'SecurityGroupIngress."tcp:22:0.0.0.0/0"': (
        GROUP,
        rule(443, "10.0.0.0/8"),
        rule(22),
        rule(81, "10.0.0.0/8"),
    ),
    'SecurityGroupEgress."tcp:25:0.0.0.0/0"': (GROUP, rule(443), rule(25), rule(53)),
    "Policies.all": (
        "IAM::Role",
        policy("a", "sqs:GetQueueUrl"),
        policy("all", "*"),
        policy("b", "s3:GetObject"),
    ),
    f"ManagedPolicyArns.{MANAGED}AdministratorAccess": (
        "IAM::Role",
        f"{MANAGED}A",
        f"{MANAGED}AdministratorAccess",
        f"{MANAGED}B",
    ),
    "Groups.admins": ("IAM::User", "staff", "admins", "guests"),
    'Tags."a.b/\\*"': ("SQS::Queue", pair("team"), pair("a.b/*"), pair("a.b/c")),
}
"""By the path of an added element: the type, a declared element, the added one and a third."""


def scan(record: ResourceState, live: Any, **options: Any) -> dict[str, Finding]:
    (report,) = scan_offline((record, live), **options)
    assert report.resources[0].reason == ""
    return {format_path(finding.path): finding for finding in report.findings if not finding.suppression}


class Scanner:
    """Scans one resource repeatedly, and keeps its snapshot."""

    def __init__(self, type_name: str) -> None:
        self._type_name = type_name
        self._memory = ScannerMemory()

    def scan(self, declared: Any, observed: Any, live: Any) -> dict[str, Any]:
        record = make_record(self._type_name, declared, observed)
        found = scan(record, live, strict=True, undeclared="drift", load_memory=self._memory.load)
        return {path: finding.live for path, finding in found.items()}


@given(st.lists(st.text() | st.text('*."\\[]u0 \n') | st.integers(0, 999), max_size=4).map(tuple))
def test_printed_path_parses_to_itself_without_wildcards(path: tuple[str | int, ...]) -> None:
    parsed = parse_path(format_path(path))
    assert parsed == path
    assert format_path(path).isprintable()
    assert not any(isinstance(segment, Wildcard) for segment in parsed)


@pytest.mark.parametrize("path", LISTS)
@pytest.mark.parametrize("is_captured", [True, False])
def test_element_is_ignored_selected_and_accepted_alone(path: str, is_captured: bool) -> None:
    (kind, own, added, third), name = LISTS[path], path.partition(".")[0]
    record = make_record(kind, {name: [own]}, {name: [own]} if is_captured else None)
    live = {name: [third, added, own]}
    (other,) = scan(record, live).keys() - {path}
    assert [*scan(record, live, rules=f"[[ignore]]\ntype = '*'\npath = '{path}'\nreason = 'wanted'")] == [
        other
    ]
    assert [*scan(record, live, only=ResourceSelector.parse([f"It:{path}"]))] == [path]
    acceptance = Acceptance(
        id="1", path=parse_path(path), value=added, accepted_by="me", accepted_at="2026-01-01T00:00:00Z"
    )
    assert [*scan(record, live, acceptances={"It": (acceptance,)})] == [other]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("path", LISTS)
@pytest.mark.parametrize("loses_capture", [True, False])
def test_live_element_stays_a_finding_until_it_is_declared(path: str, loses_capture: bool) -> None:
    (kind, own, added, third), name = LISTS[path], path.partition(".")[0]
    scanner = Scanner(kind)
    assert scanner.scan({name: [own]}, {name: [own]}, {name: [own]}) == {}
    found = scanner.scan({name: [own]}, {name: [own]}, {name: [own, added]})
    assert [*found] == [path]
    for elements in ([own, third], [third], None, None, [], [own], None):
        declared, live = {} if elements is None else {name: elements}, {name: [*(elements or ()), added]}
        if loses_capture:
            assert scanner.scan(declared, None, live) == found
        assert scanner.scan(declared, live, live) == found
    assert scanner.scan({}, live, {name: []}) == {}
    assert scanner.scan(live, live, live) == {}


@pytest.mark.parametrize(
    ("kind", "declared", "redeclared", "captured", "live"),
    [
        ("SQS::Queue", {"DelaySeconds": 9}, {}, {"DelaySeconds": 9}, {"DelaySeconds": 5}),
        ("SQS::Queue", {}, {}, {"MaximumMessageSize": 4096}, {"MaximumMessageSize": 1024}),
        (
            "Lambda::Function",
            {"LoggingConfig": {"LogFormat": "JSON"}},
            {"LoggingConfig": {"LogFormat": "JSON", "SystemLogLevel": "INFO"}},
            {"LoggingConfig": {"LogFormat": "JSON", "SystemLogLevel": "INFO", "LogGroup": "a"}},
            {"LoggingConfig": {"LogFormat": "JSON", "SystemLogLevel": "INFO", "LogGroup": "b"}},
        ),
        (
            BALANCER,
            {"LoadBalancerAttributes": [pair("a")]},
            {},
            {"LoadBalancerAttributes": [pair("a"), pair("waf.fail_open.enabled", "false")]},
            {"LoadBalancerAttributes": [pair("a"), pair("waf.fail_open.enabled", "true")]},
        ),
    ],
)
@pytest.mark.parametrize("loses_capture", [True, False])
def test_open_finding_survives_a_deploy_of_its_property(
    *, kind: str, declared: Any, redeclared: Any, captured: Any, live: Any, loses_capture: bool
) -> None:
    scanner = Scanner(kind)
    assert scanner.scan(declared, captured, captured) == {}
    found = scanner.scan(declared, captured, live)
    assert len(found) == 1
    if loses_capture:
        assert scanner.scan(redeclared, None, live) == found
    assert scanner.scan(redeclared, live, live) == found
    if not declared.keys() - redeclared.keys():
        assert scanner.scan(redeclared, live, captured) == {}


@pytest.mark.parametrize(
    ("kind", "live", "levels"),
    [
        (GROUP, {"SecurityGroupIngress": [rule(22), rule(81, "10.0.0.0/8")]}, ["critical", "high"]),
        (GROUP, {"SecurityGroupEgress": [{"IpProtocol": "-1", "CidrIpv6": "::/0"}]}, []),
        ("IAM::Role", {"Policies": [policy("all", "*")]}, ["critical"]),
        (
            "ECR::Repository",
            {"RepositoryPolicyText": {"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "*"}]}},
            ["critical"],
        ),
    ],
)
def test_capture_alone_makes_no_attachment_expected(kind: str, live: Any, levels: list[str]) -> None:
    found = scan(make_record(kind, {}, live), live).values()
    assert [(item.kind, item.severity.level) for item in found] == [("undeclared", level) for level in levels]


@pytest.mark.parametrize(
    ("kind", "name", "declared", "edited", "left", "stays_open"),
    [
        ("RDS::DBInstance", "PubliclyAccessible", False, True, True, True),
        ("RDS::DBInstance", "DeletionProtection", True, False, False, False),
        ("SQS::Queue", "MaximumMessageSize", 4096, 1024, 1024, True),
        ("SQS::Queue", "VisibilityTimeout", 60, 30, 30, False),
        ("Events::Rule", "Targets", [{"Id": "a"}], [{"Id": "a"}, {"Id": "b"}], [{"Id": "b"}], True),
    ],
)
def test_removing_a_declaration_ends_a_finding_only_at_the_default(
    *, kind: str, name: str, declared: Any, edited: Any, left: Any, stays_open: bool
) -> None:
    scanner = Scanner(kind)
    assert scanner.scan({name: declared}, {name: declared}, {name: edited}) == {name: edited}
    assert scanner.scan({}, {name: left}, {name: left}) == ({name: left} if stays_open else {})


@pytest.mark.parametrize(("left", "findings"), [(["b:1"], {"Layers.b": "b:1"}), ([], {})])
def test_added_layer_stays_open_without_the_declaration(left: list[str], findings: dict[str, str]) -> None:
    scanner = Scanner("Lambda::Function")
    declared = {"Layers": ["a:1"]}
    assert scanner.scan(declared, declared, {"Layers": ["a:1", "b:1"]}) == {"Layers.b": "b:1"}
    assert scanner.scan({}, {"Layers": left}, {"Layers": left}) == findings


@pytest.mark.parametrize("source", ["capture", "template"])
def test_added_variable_keeps_its_path_when_the_map_is_no_longer_declared(source: str) -> None:
    def environment(**variables: str) -> Any:
        return {"Environment": {"Variables": variables}}

    def scan_after_deploy(declared: Any, captured: Any, live: Any) -> Any:
        return scanner.scan(declared, captured if source == "capture" else None, live)

    scanner, declared, left = Scanner("Lambda::Function"), environment(STAGE="a"), environment(PROXY="b")
    found = {"Environment.Variables.PROXY": "b"}
    assert scan_after_deploy(declared, declared, environment(STAGE="a", PROXY="b")) == found
    assert scan_after_deploy({}, left, left) == found
    assert scan_after_deploy({}, left, left) == found
    assert scan_after_deploy(left, left, left) == {}


def test_each_attribute_has_its_own_kind_and_severity() -> None:
    def attributes(*values: str) -> Any:
        keys = ("idle_timeout.timeout_seconds", "deletion_protection.enabled")
        return {"LoadBalancerAttributes": list(map(pair, keys, values))}

    found = scan(make_record(BALANCER, attributes("60"), attributes("90", "true")), attributes("90", "false"))
    assert [(item.kind, item.severity.level, item.live) for item in found.values()] == [
        ("templateMismatch", "medium", "90"),
        ("modified", "high", "false"),
    ]


def test_rule_with_two_sources_declares_both() -> None:
    both = rule(443) | {"CidrIpv6": "::/0"}
    live = {"SecurityGroupIngress": [rule(443), {k: v for k, v in both.items() if k != "CidrIp"}]}
    assert scan(make_record(GROUP, {"SecurityGroupIngress": [both]}, live), live) == {}
    standalone = make_record("EC2::SecurityGroupIngress", both | {"GroupId": "it"}, logical_id="Rule")
    assert (
        scan_offline((make_record(GROUP, {}, live), live), (standalone, standalone.properties))[0].findings
        == ()
    )


def test_masked_rules_are_rated_by_their_real_values_and_stay_distinct() -> None:
    name = "SecurityGroupIngress"
    record = make_record(GROUP, {name: [rule(443, "***")]}, no_echo_leaves=((name, 0, "CidrIp"),))
    found = scan(record, {name: [rule(443, "10.9.0.0/16"), rule(22), rule(22, "10.9.0.0/16")]})
    assert {path: item.severity.level for path, item in found.items()} == {
        f"{name}.tcp:22:***": "critical",
        f"{name}.tcp:22:***~2": "high",
    }
    assert "10.9." not in repr(found)
    (public,), (private,) = (
        scan(record, {name: [rule(443, "10.9.0.0/16"), added]}).values()
        for added in (rule(22), rule(22, "10.9.0.0/16"))
    )
    assert public.path == private.path
    assert [public.id, private.id] == [item.id for item in found.values()]
    assert public.id != private.id


def test_template_mismatch_hides_the_secret_of_a_later_resource() -> None:
    live = {"Tags": [pair("team"), pair(SECRET, SECRET)]}
    variables = {"Environment": {"Variables": {"DB_PASSWORD": SECRET}}}
    function = make_record("Lambda::Function", {}, logical_id="Later")
    (report,) = scan_offline(
        (make_record("SQS::Queue", {"Tags": [pair("team")]}, live), live), (function, variables)
    )
    assert report.findings[0].kind == "templateMismatch"
    assert SECRET not in repr((report, report.resources[0].lists))


def test_policy_that_is_declared_twice_is_one_finding() -> None:
    arn = f"{MANAGED}ReadOnlyAccess"
    record = make_record("IAM::Role", {"ManagedPolicyArns": [arn, arn]}, None)
    assert list(scan(record, {"ManagedPolicyArns": []})) == [f"ManagedPolicyArns.{arn}"]
