"""A finding says which fields an edit changed, and only those decide its severity."""

import json
from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest
from hypothesis import given
from hypothesis import strategies as st

from driftwarden.compare.changed_fields import find_unequal_fields
from driftwarden.core.changed_fields import narrow_to_element, undo_fields
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.model import Properties
from driftwarden.core.severity import Severity
from driftwarden.severity.classify import StackClassifier
from driftwarden.wording.field_lines import describe_fields
from driftwarden.wording.sentence import summarize_finding
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

BUCKET = "AWS::S3::Bucket"
LAUNCH_TEMPLATE = "AWS::EC2::LaunchTemplate"
LISTENER = "AWS::ElasticLoadBalancingV2::Listener"
POLICY = "AWS::S3::BucketPolicy"
BLUE = "arn:aws:elasticloadbalancing:us-east-1:111122223333:targetgroup/blue/1"
GREEN = BLUE.replace("blue", "green")


def scan_edit(
    resource_type: str,
    declared: Properties,
    untouched: Properties,
    edited: Properties,
    source: str = "cloudformation",
    *,
    has_snapshot: bool = True,
) -> Finding:
    resource = WatchedResource(source, make_record(resource_type, declared), untouched)
    if has_snapshot:
        assert resource.scan() == []
    (first,) = resource.rate(edited)
    (again,) = resource.rate(edited)
    assert (list_lines(again), again.severity) == (list_lines(first), first.severity)
    return first


def list_lines(finding: Finding) -> list[str]:
    return list(map(str, describe_fields(finding)))


def build_rules(*rules: dict[str, Any]) -> Properties:
    return {"LifecycleConfiguration": {"Rules": list(rules)}}


def build_policy(*statements: dict[str, Any]) -> Properties:
    return {"PolicyDocument": {"Version": "2012-10-17", "Statement": list(statements)}}


LOGS = {"Prefix": "logs/", "Status": "Enabled", "ExpirationInDays": "365"}
UPLOADS = {"Prefix": "uploads/", "Status": "Enabled", "ExpirationInDays": "30"}
LIVE_LOGS = LOGS | {"Id": "A" * 48, "ExpirationInDays": 365}
LIVE_UPLOADS = UPLOADS | {"Id": "B" * 48, "ExpirationInDays": 30}


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("has_snapshot", [True, False])
def test_edit_inside_a_list_names_the_element_the_field_and_both_values(
    source: str, *, has_snapshot: bool
) -> None:
    # S3 gives every rule a new id when the list is written.
    edited = build_rules(
        LIVE_LOGS | {"Id": "C" * 48, "ExpirationInDays": 17}, LIVE_UPLOADS | {"Id": "D" * 48}
    )
    untouched = build_rules(LIVE_LOGS, LIVE_UPLOADS)
    finding = scan_edit(
        BUCKET, build_rules(LOGS, UPLOADS), untouched, edited, source, has_snapshot=has_snapshot
    )
    assert list_lines(finding) == ["LifecycleConfiguration.Rules[logs/].ExpirationInDays: 365 -> 17"]
    assert finding.path == ("LifecycleConfiguration", "Rules")
    assert finding.live == edited["LifecycleConfiguration"]["Rules"]


def test_removed_and_added_elements_are_told_apart_from_an_edited_one() -> None:
    archive = {"Id": "archive", "Status": "Disabled", "Transitions": [{"StorageClass": "GLACIER"}]}
    edited = build_rules(archive, LIVE_LOGS | {"ExpirationInDays": 366})
    finding = scan_edit(BUCKET, build_rules(LOGS, UPLOADS), build_rules(LIVE_LOGS, LIVE_UPLOADS), edited)
    assert sorted(list_lines(finding)) == [
        'LifecycleConfiguration.Rules: added {"Id":"archive","Status":"Disabled",'
        '"Transitions":[{"StorageClass":"GLACIER"}]}',
        'LifecycleConfiguration.Rules: removed {"Prefix":"uploads/","Status":"Enabled",'
        '"ExpirationInDays":"30"}',
        "LifecycleConfiguration.Rules[logs/].ExpirationInDays: 365 -> 366",
    ]


OFFICE = {
    "Sid": "Office",
    "Effect": "Allow",
    "Principal": "*",
    "Action": ["s3:GetObject"],
    "Resource": "arn:aws:s3:::files/*",
    "Condition": {"IpAddress": {"aws:SourceIp": ["203.0.113.0/24"]}},
}
AUDIT = {
    "Effect": "Allow",
    "Principal": {"AWS": "111122223333"},
    "Action": ["s3:ListBucket"],
    "Resource": "*",
}
LIVE_AUDIT = AUDIT | {"Principal": {"AWS": "arn:aws:iam::111122223333:root"}, "Action": "s3:ListBucket"}


def build_office(addresses: Any) -> dict[str, Any]:
    return OFFICE | {"Action": "s3:GetObject", "Condition": {"IpAddress": {"aws:SourceIp": addresses}}}


@pytest.mark.parametrize("source", SOURCES)
def test_value_that_was_added_to_a_condition_is_the_only_changed_field(source: str) -> None:
    untouched = build_policy(LIVE_AUDIT, build_office("203.0.113.0/24"))
    edited = build_policy(LIVE_AUDIT, build_office(["198.51.100.7/32", "203.0.113.0/24"]))
    finding = scan_edit(POLICY, build_policy(OFFICE, AUDIT), untouched, edited, source)
    assert list_lines(finding) == [
        'PolicyDocument.Statement[Office].Condition.IpAddress.aws:SourceIp: added "198.51.100.7/32"'
    ]
    assert finding.aligned == [LIVE_AUDIT, build_office(["203.0.113.0/24"])]


def test_statement_without_a_sid_is_named_by_its_effect_and_action() -> None:
    edited = build_policy(LIVE_AUDIT | {"Principal": {"AWS": ["111122223333", "999988887777"]}})
    finding = scan_edit(POLICY, build_policy(AUDIT), build_policy(LIVE_AUDIT), edited)
    assert list_lines(finding) == [
        'PolicyDocument.Statement[Allow s3:ListBucket].Principal.AWS: added "999988887777"'
    ]


@pytest.mark.parametrize("count", [3, 300])
def test_most_severe_field_comes_first(count: int) -> None:
    harmless = [
        AUDIT | {"Sid": f"Own{number}", "Resource": f"arn:aws:s3:::{number}"} for number in range(count)
    ]
    public: dict[str, Any] = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "*"}
    harmless.insert(count - 1, public)
    finding = scan_edit(POLICY, build_policy(AUDIT), build_policy(AUDIT), build_policy(AUDIT, *harmless))
    assert (len(finding.fields), finding.fields[0].live) == (count + 1, public)


def test_edit_inside_a_json_text_is_a_field() -> None:
    def build(state: str, indent: int | None) -> Properties:
        definition = {"StartAt": "Pay", "States": {"Pay": {"Type": state, "End": True}}}
        return {"DefinitionString": json.dumps(definition, indent=indent)}

    finding = scan_edit(
        "AWS::StepFunctions::StateMachine", build("Task", 2), build("Task", None), build("Pass", None)
    )
    assert list_lines(finding) == ['DefinitionString.States.Pay.Type: "Task" -> "Pass"']


def test_number_that_became_a_flag_is_shown_beside_another_edit() -> None:
    declared = {"Value": '{"debug": 1, "retries": 2}'}
    finding = scan_edit("AWS::SSM::Parameter", declared, declared, {"Value": '{"debug": true, "retries": 3}'})
    assert sorted(list_lines(finding)) == ["Value.debug: 1 -> true", "Value.retries: 2 -> 3"]


def test_moved_element_hides_no_edit_inside_it() -> None:
    def build(*behaviors: tuple[str, str]) -> Properties:
        items = [{"PathPattern": path, "ViewerProtocolPolicy": policy} for path, policy in behaviors]
        return {"DistributionConfig": {"CacheBehaviors": items}}

    declared = build(("/admin", "https-only"), ("/*", "https-only"))
    edited = build(("/*", "https-only"), ("/admin", "allow-all"))
    finding = scan_edit("AWS::CloudFront::Distribution", declared, declared, edited)
    assert list_lines(finding) == [
        'DistributionConfig.CacheBehaviors[/admin].ViewerProtocolPolicy: "https-only" -> "allow-all"',
        "DistributionConfig.CacheBehaviors[/*]: moved from place 2 to 1",
    ]


def test_elements_that_only_made_room_are_not_moved() -> None:
    def build(*numbers: int) -> Properties:
        return {"DistributionConfig": {"CacheBehaviors": [{"PathPattern": f"/{item}"} for item in numbers]}}

    declared = build(*range(9))
    finding = scan_edit("AWS::CloudFront::Distribution", declared, declared, build(8, *range(8)))
    assert list_lines(finding) == ["DistributionConfig.CacheBehaviors[/8]: moved from place 9 to 1"]


def test_critical_field_that_the_snapshot_knows_comes_first() -> None:
    def build(client: str, **fields: str) -> Properties:
        config = {"ClientId": client, **fields}
        return {"DefaultActions": [{"Type": "authenticate-oidc", "AuthenticateOidcConfig": config}]}

    untouched = build("web", OnUnauthenticatedRequest="authenticate")
    finding = scan_edit(LISTENER, build("web"), untouched, build("app", OnUnauthenticatedRequest="allow"))
    assert list_lines(finding)[0].endswith('.OnUnauthenticatedRequest: "authenticate" -> "allow"')


def build_listener(target: str, **sign_in: Any) -> Properties:
    config = {"UserPoolClientId": "web", **sign_in}
    return {
        "DefaultActions": [
            {"Type": "authenticate-cognito", "Order": 1, "AuthenticateCognitoConfig": config},
            {"Type": "forward", "Order": 2, "TargetGroupArn": target},
        ]
    }


@pytest.mark.parametrize("has_snapshot", [True, False])
def test_value_that_aws_filled_in_is_not_rated(*, has_snapshot: bool) -> None:
    filled_in = {"Scope": "openid", "OnUnauthenticatedRequest": "authenticate"}
    untouched = build_listener(BLUE, **filled_in)
    edited = build_listener(GREEN, **filled_in)
    finding = scan_edit(LISTENER, build_listener(BLUE), untouched, edited, has_snapshot=has_snapshot)
    assert list_lines(finding) == [f'DefaultActions[forward].TargetGroupArn: "{BLUE}" -> "{GREEN}"']
    assert finding.severity.level == "high"
    assert "public" not in summarize_finding(finding)


def build_queue_rule(**fields: Any) -> Properties:
    return build_rules({"Id": "logs", "Status": "Enabled", **fields})


def test_declared_edit_hides_no_undeclared_one_that_the_snapshot_shows() -> None:
    declared = build_queue_rule(Prefix="logs/")
    untouched = build_queue_rule(Prefix="logs/", ExpirationInDays=365, ObjectSizeGreaterThan=5)
    edited = build_queue_rule(Prefix="logs/a", ExpirationInDays=1, ObjectSizeGreaterThan=5)
    finding = scan_edit(BUCKET, declared, untouched, edited)
    assert list_lines(finding) == [
        "LifecycleConfiguration.Rules[logs].ExpirationInDays: 365 -> 1",
        'LifecycleConfiguration.Rules[logs].Prefix: "logs/" -> "logs/a"',
    ]
    assert finding.severity.level == "high"


def build_fixed_response(status: str, **fields: Any) -> Properties:
    return {
        "DefaultActions": [
            {"Type": "fixed-response", "FixedResponseConfig": {"StatusCode": status}, **fields}
        ]
    }


@pytest.mark.parametrize(
    ("has_snapshot", "level", "undeclared"),
    [
        (True, "medium", []),
        (
            False,
            "high",
            [f'DefaultActions[fixed-response].TargetGroupArn: is "{BLUE}", which the template does not set'],
        ),
    ],
)
def test_undeclared_field_of_an_edited_element_counts_unless_the_snapshot_has_it(
    level: str, undeclared: list[str], *, has_snapshot: bool
) -> None:
    untouched = build_fixed_response("404", TargetGroupArn=BLUE)
    edited = build_fixed_response("403", TargetGroupArn=BLUE)
    finding = scan_edit(LISTENER, build_fixed_response("404"), untouched, edited, has_snapshot=has_snapshot)
    declared = 'DefaultActions[fixed-response].FixedResponseConfig.StatusCode: "404" -> "403"'
    assert (finding.severity.level, list_lines(finding)) == (level, [*undeclared, declared])


def test_undeclared_field_of_another_element_does_not_count() -> None:
    untouched = build_rules(LIVE_LOGS | {"NoncurrentVersionExpirationInDays": 1}, LIVE_UPLOADS)
    edited = build_rules(
        untouched["LifecycleConfiguration"]["Rules"][0], LIVE_UPLOADS | {"ExpirationInDays": 31}
    )
    finding = scan_edit(BUCKET, build_rules(LOGS, UPLOADS), untouched, edited, has_snapshot=False)
    assert list_lines(finding) == ["LifecycleConfiguration.Rules[uploads/].ExpirationInDays: 30 -> 31"]
    assert finding.severity.level == "low"


def build_disks(*flags: bool) -> Properties:
    disks = [
        {"Ebs": {"Encrypted": flag, "VolumeSize": size, "Iops": size}} for size, flag in enumerate(flags, 8)
    ]
    return {"LaunchTemplateData": {"BlockDeviceMappings": disks}}


@pytest.mark.parametrize("count", [0, 1, 16])
def test_opposite_edits_of_other_elements_do_not_cancel_out_a_harmful_one(count: int) -> None:
    declared = build_disks(*[False] * count, True)
    finding = scan_edit(LAUNCH_TEMPLATE, declared, declared, build_disks(*[True] * count, False))
    assert finding.severity.level == "high"
    assert list_lines(finding)[0].endswith(f"[{count}].Ebs.Encrypted: true -> false")


def test_many_harmless_edits_stay_harmless() -> None:
    declared = build_disks(*[False] * 17)
    finding = scan_edit(LAUNCH_TEMPLATE, declared, declared, build_disks(*[True] * 17))
    assert finding.severity.level == "low"


def test_added_and_removed_elements_do_not_cancel_out_an_edit() -> None:
    declared = build_disks(True, False)
    edited = build_disks(False)
    edited["LaunchTemplateData"]["BlockDeviceMappings"] += [
        {"Ebs": {"Encrypted": True, "VolumeSize": size, "Iops": size}} for size in (10, 11)
    ]
    assert scan_edit(LAUNCH_TEMPLATE, declared, declared, edited).severity.level == "high"


def test_rating_of_many_edited_elements_reads_each_only_a_few_times(monkeypatch: pytest.MonkeyPatch) -> None:
    sizes = []
    classify = StackClassifier.classify

    def measure(classifier: StackClassifier, difference: Difference, *args: Any) -> Severity:
        sizes.append(str(difference.live).count("Encrypted"))
        return classify(classifier, difference, *args)

    monkeypatch.setattr(StackClassifier, "classify", measure)
    declared = build_disks(*[False] * 24)
    resource = WatchedResource("cloudformation", make_record(LAUNCH_TEMPLATE, declared), declared)
    resource.rate(build_disks(*[True] * 24))
    assert 24 <= sum(sizes) <= 12 * 24


def test_narrowed_json_text_stays_a_text_beside_its_name() -> None:
    def build(*days: int) -> list[dict[str, Any]]:
        rules = json.dumps(
            {"Rules": [{"Name": f"rule{index}", "Days": item} for index, item in enumerate(days)]}
        )
        return [{"Name": "other"}, {"Name": "policy", "Value": rules, "Zones": ["a"]}]

    expected = build(5, 6)
    live = build(5, 7)
    _, narrowed, (position,) = narrow_to_element(expected, live, find_unequal_fields(expected, live))
    assert narrowed == [{"Name": "policy", "Value": '{"Rules": [{"Name": "rule1", "Days": 7}]}'}]
    assert position.live == (0, "Value", "Rules", 0, "Days")


def test_backups_that_are_kept_longer_are_not_high() -> None:
    def build(days: int) -> Properties:
        return {
            "BackupPlan": {"BackupPlanRule": [{"RuleName": "daily", "Lifecycle": {"DeleteAfterDays": days}}]}
        }

    levels = [scan_edit("AWS::Backup::BackupPlan", build(35), build(35), build(days)) for days in (90, 34)]
    assert [finding.severity.level for finding in levels] == ["medium", "high"]


def test_fields_do_not_outlive_the_values_in_which_they_were_found() -> None:
    difference = Difference(path=("Rules",), expected=[1], live=[2])
    located = difference.with_fields(find_unequal_fields([1], [2]))
    assert located.fields
    assert located.convert_values(["***"], ["***"]).fields == located.fields
    assert replace(located, expected=[3, 4]).fields == ()


_VALUES = st.recursive(
    st.integers(0, 3),
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.sampled_from("abc"), inner),
    max_leaves=12,
)


def sort_lists(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: sort_lists(value[key]) for key in sorted(value)}
    if isinstance(value, list):
        return sorted(map(sort_lists, value), key=repr)
    return value


@given(_VALUES, _VALUES)
def test_undoing_all_unequal_fields_gives_the_expected_value(expected: Any, live: Any) -> None:
    assert sort_lists(undo_fields(expected, live, find_unequal_fields(expected, live))) == sort_lists(
        expected
    )


def test_edit_of_a_captured_element_that_the_template_lacks_logs_no_bug(
    caplog: pytest.LogCaptureFixture,
) -> None:
    def build(action: str) -> Properties:
        statement = {"Effect": "Allow", "Action": action, "Resource": "*"}
        return {"Policies": [{"PolicyName": "read", "PolicyDocument": {"Statement": [statement]}}]}

    finding = scan_edit(
        "AWS::IAM::Role", {}, build("sqs:GetQueueUrl"), build("sqs:ListQueues"), "cdkd", has_snapshot=False
    )
    assert '"Action":"sqs:ListQueues"' in list_lines(finding)[0]
    assert "Report a bug" not in caplog.text


def test_second_edit_of_an_undeclared_field_names_the_snapshot() -> None:
    untouched = build_queue_rule(Prefix="a", ExpirationInDays=365)
    edited = build_queue_rule(Prefix="ab", ExpirationInDays=1)
    finding = scan_edit(BUCKET, build_queue_rule(Prefix="a"), untouched, edited)
    again = replace(finding, status=Mock(is_changed_again=True))
    assert "is now 1, not 365 as in the snapshot" in summarize_finding(again)
