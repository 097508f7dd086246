"""Resolve secrets for comparison and keep them out of every output.

`resolve_baseline` resolves a resource's dynamic references (`{{resolve:...}}`, also called tokens). Output is
then protected in three ways, and `build_finding` applies all of them:

- By path (`mask.py`): whatever is live where the template has a secret is masked.
- By value (`redact.py`): a known secret is masked in any text that leaves the process.
- By form (`credentials.py`): a value that is named or formatted like a credential is masked.
"""

from driftwarden.secrets.collect import register_live_secrets
from driftwarden.secrets.findings import build_finding, mask_value
from driftwarden.secrets.redact import Redactor
from driftwarden.secrets.references import MASK
from driftwarden.secrets.request_values import redact_request_values
from driftwarden.secrets.required_reads import get_required_reads
from driftwarden.secrets.resolve import LiveResolver, OfflineResolver, ReferenceResolver
from driftwarden.secrets.resolve_baseline import resolve_baseline
from driftwarden.secrets.resolved_baseline import ResolvedBaseline

__all__ = [
    "MASK",
    "LiveResolver",
    "OfflineResolver",
    "Redactor",
    "ReferenceResolver",
    "ResolvedBaseline",
    "build_finding",
    "get_required_reads",
    "mask_value",
    "redact_request_values",
    "register_live_secrets",
    "resolve_baseline",
]
