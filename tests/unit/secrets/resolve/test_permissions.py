"""IAM actions required by dynamic references."""

from collections.abc import Callable

from driftwarden.core.model import StackState
from driftwarden.secrets.resolve.required_reads import get_required_reads
from tests.support.scanners import make_record

ARN = "arn:aws:secretsmanager:us-east-2:111122223333:secret:db-AbCdEf"


def test_every_resolvable_reference_names_its_actions(make_state: Callable[..., StackState]) -> None:
    record = make_record(
        "Lambda::Function",
        {
            "Environment": {
                "Variables": {
                    "A": "{{resolve:secretsmanager:prod/db:SecretString:pw}}{{resolve:ssm:/p:3}}",
                    "B": f"{{{{resolve:secretsmanager:{ARN}}}}}",
                    "C": "{{resolve:ssm-secure:/x}}",
                    "D": "{{resolve:secretsmanager:prod/db:SecretString:pw:AWSPREVIOUS}}",
                }
            },
        },
    )
    secret = (
        "secretsmanager:GetSecretValue",
        "secretsmanager:BatchGetSecretValue",
        "secretsmanager:ListSecretVersionIds",
        "kms:Decrypt",
    )
    parameter = ("ssm:GetParameter", "ssm:GetParameters", "kms:Decrypt")

    reads = get_required_reads(make_state(record))
    assert [(read.service, read.region, read.name, read.actions) for read in reads] == [
        ("secretsmanager", "eu-west-1", "prod/db", secret),
        ("secretsmanager", "us-east-2", ARN, secret),
        ("ssm", "eu-west-1", "/p:3", parameter),
    ]


def test_a_record_without_references_needs_nothing(make_state: Callable[..., StackState]) -> None:
    assert (
        get_required_reads(make_state(make_record("Test::Thing", {"A": "***", "B": "{{resolve:vault:x}}"})))
        == ()
    )


def test_a_reference_that_is_refused_needs_nothing(make_state: Callable[..., StackState]) -> None:
    state = make_state(
        make_record("Test::Thing", {"A": "{{resolve:ssm:/p}}"}), foreign=frozenset({"us-east-1"})
    )
    assert get_required_reads(state) == ()
