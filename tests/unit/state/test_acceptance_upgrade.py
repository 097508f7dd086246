"""The acceptances that earlier releases stored still apply."""

from typing import Any

import pytest

from driftwarden.state.acceptances import AcceptanceEntry
from tests.support.scanners import make_record

STORED = {"acceptedBy": "ann", "acceptedAt": "2027-01-01T00:00:00Z", "declarationDigest": "d54d5f1d8c74"}
"""0.14.0 computed this hash for each undeclared value of the database `db`."""
REPLICA = {"SourceDBInstanceIdentifier": "main"}
MANAGED = {"ManageMasterUserPassword": True}


@pytest.mark.parametrize(
    ("declared", "path", "has_ended"),
    [
        (REPLICA, ["ReadReplicaSource"], False),
        (REPLICA, ["BackupRetentionPeriod"], False),
        (MANAGED, ["MasterUserSecret", "KmsKeyId"], False),
        (REPLICA | {"BackupRetentionPeriod": 7}, ["BackupRetentionPeriod"], True),
        (MANAGED, ["ManageMasterUserPassword"], True),
    ],
)
def test_acceptance_of_a_derived_value_ends_only_if_the_template_declares_that_value(
    declared: dict[str, Any], path: list[str], *, has_ended: bool
) -> None:
    entry = AcceptanceEntry.model_validate(STORED | {"path": path})
    assert entry.is_redeclared(make_record("RDS::DBInstance", declared, physical_id="db")) is has_ended


@pytest.mark.parametrize(("group", "has_ended"), [(1, False), (2, True)])
def test_acceptance_outlasts_the_new_spelling_of_an_ipv6_block(group: int, *, has_ended: bool) -> None:
    """0.18.0 computed this hash for `allow 2001:db8:0:1::/64;`."""
    entry = AcceptanceEntry.model_validate(STORED | {"path": ["Value"], "declarationDigest": "f415691ec520"})
    record = make_record("SSM::Parameter", {"Value": f"allow 2001:db8:0:{group}:0:0:0:0/64;"})
    assert entry.is_redeclared(record) is has_ended
