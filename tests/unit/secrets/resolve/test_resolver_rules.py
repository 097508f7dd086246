"""Which secrets and versions the resolver fetches."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from unittest.mock import Mock, patch

import pytest

from driftwarden.core.model import Properties, Provenance, ResourceState
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.resolve.baseline import resolve_baseline
from driftwarden.secrets.resolve.fetch import (
    Resolution,
    ResolvedReference,
    SecretLocation,
    UnresolvedReference,
)
from driftwarden.secrets.resolve.required_reads import get_needed_tokens, get_required_reads
from driftwarden.secrets.resolve.resolvers import LiveResolver, OfflineResolver
from tests.support.scanners import make_record
from tests.support.secrets.builders import build_state
from tests.support.tables import table

REF = "{{resolve:secretsmanager:db}}"
PARAMETER = "{{resolve:ssm:db}}"
NEW = ResolvedReference(text="canary-new-7d1")
OLD = ResolvedReference(text="canary-old-9e2")
DENIED = UnresolvedReference(reason="was denied")
WRITE_ONLY = make_record("RDS::DBInstance", {"MasterUserPassword": REF})
DEPLOYED = datetime(2025, 1, 2, tzinfo=UTC)


@pytest.fixture
def stored(monkeypatch: pytest.MonkeyPatch) -> dict[str, Resolution]:
    """The values in AWS by `name[:stage][:version]`. A secret has the earlier version 1."""
    values: dict[str, Resolution] = {"db": NEW, "db:1": OLD}

    def fetch(_: object, group: Sequence[SecretLocation]) -> dict[SecretLocation, Resolution]:
        return {item: values[":".join(filter(None, (item.name, item.stage, item.version)))] for item in group}

    monkeypatch.setattr("driftwarden.secrets.resolve.resolvers.fetch_secrets", fetch)
    monkeypatch.setattr(
        "driftwarden.secrets.resolve.resolvers.list_earlier_versions",
        lambda _, source: [replace(source, version="1")],
    )
    return values


@table(
    "record, live, is_needed",
    {
        "write-only": (WRITE_ONLY, {}, False),
        "write-only but returned": (WRITE_ONLY, {"MasterUserPassword": "x"}, True),
        "also at a readable path": (
            replace(WRITE_ONLY, properties={"MasterUserPassword": REF, "EngineVersion": REF}),
            {},
            True,
        ),
        "only observed": (make_record("Test::Thing", {}, {"A": REF}), {}, True),
    },
)
def test_needed_references(record: ResourceState, live: Properties, is_needed: bool) -> None:
    assert (REF in get_needed_tokens(record, live)) is is_needed


def test_write_only_reference_is_resolved_without_live_properties() -> None:
    assert not resolve_baseline(WRITE_ONLY, build_state(), OfflineResolver()).is_provisional


def test_scan_needs_no_permission_for_a_write_only_secret() -> None:
    assert get_required_reads(build_state(WRITE_ONLY)) == ()


@table(
    "for_writes, value, resolved",
    {"scan": (False, NEW, {}), "revert": (True, NEW, {REF: NEW}), "denied revert": (True, DENIED, {})},
)
def test_write_only_secret(
    stored: dict[str, Resolution], for_writes: bool, value: Resolution, resolved: dict[str, Resolution]
) -> None:
    stored["db"] = value
    redactor = Redactor()
    assert (
        LiveResolver(Mock(), redactor, for_writes=for_writes).resolve_all(WRITE_ONLY, build_state(), {REF})
        == resolved
    )
    assert (redactor.redact(NEW.text) == "***") is bool(resolved)


def test_resource_without_references_starts_no_fetch() -> None:
    with patch("driftwarden.secrets.resolve.resolvers.group_into_batches") as group:
        LiveResolver(Mock()).resolve_all(
            make_record("Test::Thing"), build_state(make_record("Test::Thing", {"A": REF}))
        )
    group.assert_not_called()


@table(
    "token, changes, is_resolved",
    {
        "no time": (REF, {}, True),
        "changed before the deploy": (
            PARAMETER,
            {"db": replace(NEW, modified_at=DEPLOYED - timedelta(days=1))},
            True,
        ),
        "changed after it": (
            PARAMETER,
            {"db": replace(NEW, modified_at=DEPLOYED + timedelta(days=1))},
            False,
        ),
        "malformed": ("{{resolve:ssm:db))", {}, False),
        "version that is not current": (
            "{{resolve:secretsmanager:db:SecretString::AWSCURRENT:1}}",
            {"db:AWSCURRENT:1": DENIED},
            False,
        ),
    },
)
def test_single_reference(
    stored: dict[str, Resolution], token: str, changes: dict[str, Resolution], is_resolved: bool
) -> None:
    stored.update(changes)
    assert (
        isinstance(LiveResolver(Mock()).resolve_token(token, build_state(), DEPLOYED), ResolvedReference)
        is is_resolved
    )


@table(
    "token, changes, live, is_found",
    {
        "rotated secret": (REF, {}, [OLD.text], True),
        "recorded version of a parameter": (PARAMETER, {}, [OLD.text], True),
        "current value is live": (REF, {}, [OLD.text, NEW.text], False),
        "edited value": (REF, {}, ["edited"], False),
        "current version denied": (REF, {"db": DENIED}, [OLD.text], False),
        "earlier version denied": (REF, {"db:1": DENIED}, [OLD.text], False),
        "plain parameter": (PARAMETER, {"db:1": replace(OLD, secret=False)}, [OLD.text], False),
        "pinned version": (
            "{{resolve:secretsmanager:db:SecretString:::2}}",
            {"db:2": NEW},
            [OLD.text],
            False,
        ),
        "earlier version lacks the key": (
            "{{resolve:secretsmanager:db:SecretString:a}}",
            {"db": ResolvedReference(text='{"a": "b"}')},
            [OLD.text],
            False,
        ),
    },
)
def test_earlier_version(
    stored: dict[str, Resolution], token: str, changes: dict[str, Resolution], live: list[str], is_found: bool
) -> None:
    stored.update(changes)
    record = make_record("Test::Thing", {"A": token}, provenance={PARAMETER: Provenance(versions=("1",))})
    assert (token in LiveResolver(Mock()).find_earlier_versions(record, build_state(), live)) is is_found


def test_version_of_a_parameter_is_part_of_its_name() -> None:
    assert SecretLocation("ssm", "eu-west-1", "db").select_version("1").name == "db:1"
