"""Storing the index of a stack's resource names."""

from unittest.mock import Mock, patch

from driftwarden.cloudtrail.change_events.resource_index import (
    ResourceIndex,
    hash_mentioned_identifiers,
    parse_resource_index,
    save_resource_index,
)
from driftwarden.core.stacks import SourceKind
from tests.support.tables import table

INDEX = ResourceIndex(
    stack="Shop", region="us-east-1", source=SourceKind.CDKD, account="111122223333", scanner="arn:scanner"
)


def dump(**fields: str) -> bytes:
    return INDEX.model_copy(update=fields).to_json_bytes()


@table(
    "body, is_valid",
    {
        "own": (dump(), True),
        "of another stack": (dump(stack="Mail"), False),
        "without a function": (dump(scanner="https://example.com"), False),
        "corrupt": (b"{", False),
    },
)
def test_parse(body: bytes, is_valid: bool) -> None:
    assert (parse_resource_index(body, INDEX.stack_id) is not None) is is_valid


@table(
    "stored, is_written, notices",
    {
        "missing": (None, True, 0),
        "unchanged": (dump(), False, 0),
        "changed": (dump(scanner="arn:old"), True, 0),
        "with a later release's field": (dump().replace(b"\n}", b',\n  "later": 1\n}'), True, 0),
        "corrupt": (b"{", True, 1),
        "in a later release's format": (b'{"schemaVersion": 2}', False, 1),
    },
)
def test_save(stored: bytes | None, is_written: bool, notices: int) -> None:
    bucket = Mock(get_body=Mock(return_value=stored))
    with patch("driftwarden.cloudtrail.change_events.resource_index.preserve_invalid"):
        assert len(save_resource_index(bucket, INDEX)) == notices
    assert bucket.put.called is is_written


def test_text_that_is_longer_than_an_arn_names_nothing() -> None:
    assert not hash_mentioned_identifiers("orders/" + "x" * 2048)
