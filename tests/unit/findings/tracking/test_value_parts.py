"""The parts of a value survive a rewrite, and reveal nothing that a viewer may not see."""

from typing import Any

import pytest

from driftwarden.cloudtrail.attribution.contributions import keep_contributions, limit_contributions
from driftwarden.core.difference import Difference
from driftwarden.core.model import Outcome
from driftwarden.findings.model.author import Contribution, Writer
from driftwarden.findings.tracking.value_parts import UNCOUNTED, hash_parts, limit_parts
from tests.support.reports.builders import make_report, make_resource

OWN = {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::assets/*"}
STOLEN = OWN | {"Resource": "arn:aws:s3:::payroll/*"}
DENY = OWN | {"Effect": "Deny", "Resource": "arn:aws:s3:::assets/keys/*"}


def list_parts(resource_type: str, name: str, expected: Any, live: Any) -> set[str]:
    change = Difference(path=(name,), expected=expected, live=live)
    resource = make_resource(
        logical_id="It", resource_type=resource_type, outcome=Outcome.DRIFTED, changes=(change,)
    )
    return hash_parts(make_report(resource).findings[0])


def list_policy_parts(*live: Any, expected: Any = (OWN,)) -> set[str]:
    return list_parts(
        "AWS::IAM::Policy", "PolicyDocument", {"Statement": [*expected]}, {"Statement": [*live]}
    )


@pytest.mark.parametrize(
    "rewritten",
    [
        [STOLEN | {"Sid": "Renamed"}, OWN],
        [OWN | {"Resource": [STOLEN["Resource"], OWN["Resource"]]}],
        [OWN, STOLEN | {"Action": ["s3:PutObject", "S3:getobject"]}],
    ],
)
def test_statement_survives_a_rewrite(rewritten: list[Any]) -> None:
    (part,) = list_policy_parts(OWN, STOLEN)
    assert part in list_policy_parts(*rewritten)


def test_removed_deny_is_a_part_but_a_removed_grant_is_not() -> None:
    assert len(list_policy_parts(OWN, expected=(OWN, DENY))) == 1
    assert list_policy_parts(OWN, expected=(OWN, STOLEN)) == set()


def test_part_does_not_depend_on_a_conditions_value() -> None:
    first, second = (
        list_policy_parts(OWN, STOLEN | {"Condition": {"StringEquals": {"aws:UserAgent": guess}}})
        for guess in ("hunter2", "hunter3")
    )
    assert first == second != set()


def test_hidden_text_has_no_hash_that_a_viewer_could_compute() -> None:
    def build(text: str) -> list[Any]:
        return [{"Name": "web", "Environment": [{"Name": "MODE", "Value": text}]}]

    assert (
        list_parts("AWS::ECS::TaskDefinition", "ContainerDefinitions", build("a b"), build("correct horse"))
        == set()
    )


def test_part_does_not_depend_on_hidden_text_in_a_statement() -> None:
    first, second = (
        list_policy_parts(OWN, DENY | {"Resource": f"https://shop.example/hook?to={guess}"})
        for guess in ("correcthorse", "batterystaple")
    )
    assert first == second != set()


def test_padding_does_not_make_a_writer_forgotten() -> None:
    padded = limit_parts(
        list_policy_parts(OWN, STOLEN | {"Resource": [f"arn:aws:s3:::b{n}" for n in range(400)]})
    )
    assert padded == (UNCOUNTED,)
    assert keep_contributions([Contribution(parts=padded)], list_policy_parts(OWN, STOLEN))


def test_many_writers_do_not_displace_a_part() -> None:
    writers = [Writer(key=f"user/{number}", person=str(number)) for number in range(50)]
    limited = limit_contributions([Contribution(writer=item, parts=(item.key,)) for item in writers])
    assert len(limited) == 21
    assert {part for item in limited for part in item.parts} == {item.key for item in writers}
