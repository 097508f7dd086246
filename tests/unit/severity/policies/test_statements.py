"""Splitting a value into its policy statements and the rest."""

import json

from driftwarden.severity.policies.index import index_statements, remove_statements

READ = {"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": ["s3:GetObject", "s3:ListBucket"]}


def test_equivalent_statements_have_one_key() -> None:
    other = {
        "Sid": "Read",
        "Action": ["s3:listbucket", "s3:GetObject"],
        "Principal": {"AWS": ["111122223333"]},
        "Effect": "Allow",
    }
    assert index_statements(json.dumps({"Statement": other})).keys() == index_statements([READ]).keys()


def test_only_an_allow_is_split_by_principal() -> None:
    shared = READ | {"Principal": {"AWS": ["111122223333", "444455556666"], "Service": "s3.amazonaws.com"}}
    assert len(index_statements(shared)) == 3
    assert len(index_statements(shared | {"Effect": "Deny"})) == 1


def test_other_value_with_an_effect_is_no_statement() -> None:
    taint = {"Key": "gpu", "Effect": "NO_SCHEDULE"}
    value = {"Taints": [taint], "Policy": {"Version": "2012-10-17", "Statement": [READ]}}
    assert len(index_statements(value)) == 1
    assert remove_statements(value) == {
        "Taints": [taint],
        "Policy": {"Version": "2012-10-17", "Statement": []},
    }
