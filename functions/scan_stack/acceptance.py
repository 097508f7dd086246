"""Answers `driftwarden accept`, whose caller cannot read the resource. It stores nothing."""

from __future__ import annotations

from functools import partial
from typing import Any

from pydantic import ValidationError

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import DriftwardenError
from driftwarden.remediation.proposal import AcceptanceRequest, propose_acceptance
from driftwarden.reports.storage.organization import load_members
from driftwarden.scan.snapshots.reader import SnapshotReader
from driftwarden.scan.stack import ScanSettings
from runtime.function import ScannerEnvironment, format_validation_error, logger, redactor
from runtime.scan_event import parse_event
from scan_stack.pipeline import open_store
from scan_stack.session import create_resource_clients, create_state_clients


def answer_request(raw: dict[str, Any], environment: ScannerEnvironment) -> dict[str, Any]:
    """Return an `AcceptanceProposal`, or `{"refused": reason}`. An exception would fire the failure alarm.

    Args:
        raw: A scan request with an `AcceptanceRequest` under the key `acceptance`.
        environment: The function's environment.
    """
    own_clients, bucket = get_default_clients(), environment.open_bucket()
    try:
        request = AcceptanceRequest.model_validate(raw["acceptance"])
        event = parse_event({key: value for key, value in raw.items() if key != "acceptance"}, environment)
        state_clients = create_state_clients(event, own_clients)
        store = open_store(event, state_clients, own_clients, environment)
        state = store.load(event.ref)
        reader = SnapshotReader(
            bucket=bucket, warn=logger.warning, key_clients=own_clients, uses_event_history=event.attribution
        )
        settings = ScanSettings(
            undeclared=event.undeclared,
            strict=True,
            compare_snapshot=reader.compare,
            list_members=partial(load_members, bucket),
            ignore=store.control.load_rule_file().rules,
        )
        clients = create_resource_clients(event, state.records.values(), state_clients)
        proposal = propose_acceptance(request, state, clients, settings, redactor)
    except ValidationError as error:
        return {"refused": f"The request is invalid: {format_validation_error(error)}."}
    except DriftwardenError as error:
        return {"refused": redactor.sanitize_text(str(error))}
    return proposal.model_dump(mode="json", by_alias=True, exclude_unset=True)
