"""Which changes of a template count as a new declaration of a value."""

from typing import Any

from driftwarden.core.model import PropertyPath, ResourceState
from driftwarden.secrets.output.declaration_hashes import hash_declaration, hash_value
from tests.support.scanners import make_record
from tests.support.tables import table


def make_function(**properties: Any) -> ResourceState:
    return make_record("Lambda::Function", properties, stack_tags={"team": "a", "Tags": "b"})


TAG = {"Key": "team", "Value": "own"}
CODE = {"ZipFile": "password=Vb27kQe90sLm4431"}


@table(
    "record, path, declared",
    {
        "field": (make_function(TracingConfig={"Mode": "Active"}), ("TracingConfig", "Mode"), "Active"),
        "inside a text": (make_function(Description="text"), ("Description", "A"), "text"),
        "own tag": (make_function(Tags=[TAG]), ("Tags", "team"), TAG),
        "stack tag": (make_function(), ("Tags", "team"), "a"),
        "derived value": (make_function(Code=CODE), ("CodeSha256",), {"Code": CODE}),
        "credential in code": (make_function(Code=CODE), ("Code",), CODE),
        "other credential": (make_function(Password="guessable"), ("Password",), "***"),
    },
)
def test_hash_covers_the_declared_part(record: ResourceState, path: PropertyPath, declared: Any) -> None:
    assert hash_declaration(record, path) == hash_value(declared)


@table(
    "record, path",
    {
        "whole resource": (make_function(), ()),
        "no source": (make_function(), ("CodeSha256",)),
        "property named like a stack tag": (make_function(), ("Tags",)),
        "field named like a stack tag": (make_function(), ("Environment", "team")),
        "unknown type": (make_record("Test::Thing"), ("A",)),
    },
)
def test_undeclared_value_has_no_hash(record: ResourceState, path: PropertyPath) -> None:
    assert hash_declaration(record, path) == ""
