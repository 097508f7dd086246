"""Scan a stack with its snapshot, as a scanner does, but without storing the finding history."""

from dataclasses import replace

from driftwarden.core.stacks import StackId
from driftwarden.findings.storage.store import load_history
from driftwarden.scan.snapshots.store import load_memory, prepare_snapshot
from driftwarden.scan.stack import scan_stacks


def scan_with_memory(state, bucket, kms_key, settings, redactor=None):
    """Return the report and the snapshot to save."""
    clients = bucket.clients
    stack = StackId.from_ref(state.ref, clients.account_id)
    history = load_history(bucket, stack).content
    memory = load_memory(bucket, stack, history, key_clients=clients, kms_key=kms_key)
    settings = replace(settings, load_memory=lambda _: memory)
    (scan,) = scan_stacks([state], None, clients, settings=settings, redactor=redactor)
    snapshot, _ = prepare_snapshot(memory, scan.reconciled, scan.report)
    return scan.report, snapshot
