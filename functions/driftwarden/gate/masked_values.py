"""Detects that a value which a plan shows as a mask has changed since the approval was requested.

The planner computes an HMAC of those values with a KMS data key that is new for each request. The HMACs and
the encrypted key travel in the run's input, which cannot be modified. Only the executor may decrypt the key,
so a reader of the input cannot test a guess. They are not part of the plan, whose id must be reproducible.
"""

import hmac
from base64 import b64decode, b64encode
from collections.abc import Callable
from typing import Annotated, Any, Final

from pydantic import Field

from driftwarden.aws.clients import Clients
from driftwarden.aws.errors import wrap_aws_errors
from driftwarden.core.errors import ServiceUnavailableError
from driftwarden.core.json_model import JsonModel
from driftwarden.remediation.model.plan import PlanContent, PlanEntry

_KEY_BYTES: Final = 32
_Hmac = Annotated[str, Field(pattern=r"^[0-9a-f]{32}$")]


class MaskedValueHashes(JsonModel):
    """An HMAC for each plan entry that overwrites a masked value, and the encrypted key in base64.

    Approvers see this next to the summary, so the patterns allow no text that could mislead them.
    """

    key: str = Field(default="", pattern=r"^(([A-Za-z0-9+/]{4})*[A-Za-z0-9+/]{2}[A-Za-z0-9+/=]{2})?$")
    hashes: tuple[_Hmac, ...] = ()


def hash_masked_values(plan: PlanContent, clients: Clients, key_arn: str | None) -> MaskedValueHashes:
    """Hash the masked values of a plan that this process created. Without a key, none can be reverted.

    Raises:
        ServiceUnavailableError: kms:GenerateDataKey failed.
    """
    entries: list[PlanEntry] = [*plan.resources, *plan.removals]
    messages = list(filter(None, map(_describe_values, entries)))
    if not (messages and key_arn):
        return MaskedValueHashes()
    response = _call_kms(clients, "generate_data_key", plan.id, KeyId=key_arn, NumberOfBytes=_KEY_BYTES)
    return MaskedValueHashes(
        key=b64encode(response["CiphertextBlob"]).decode(),
        hashes=tuple(_compute_hmac(response["Plaintext"], text) for text in messages),
    )


def load_masked_value_check(
    stored: MaskedValueHashes, plan_id: str, clients: Clients
) -> Callable[[PlanEntry], bool]:
    """Return a test of whether an entry of a fresh plan overwrites only the masked values of the request.

    Raises:
        ServiceUnavailableError: kms:Decrypt failed.
    """
    key = None
    if stored.key:
        response = _call_kms(clients, "decrypt", plan_id, CiphertextBlob=b64decode(stored.key))
        key = response["Plaintext"]

    def is_unchanged(entry: PlanEntry) -> bool:
        text = _describe_values(entry)
        if not text:
            return True
        return key is not None and _compute_hmac(key, text) in stored.hashes

    return is_unchanged


def _describe_values(entry: PlanEntry) -> str:
    """Return the text whose HMAC stands for an entry's masked values, or "" if it has none."""
    hashes = [item.masked_hash for item in entry.writes if item.masked_hash]
    if not hashes:
        return ""
    return " ".join((entry.logical_id, *hashes))


def _compute_hmac(key: bytes, text: str) -> str:
    return hmac.new(key, text.encode(), "sha256").hexdigest()[:32]


def _call_kms(clients: Clients, operation: str, plan_id: str, **params: Any) -> Any:
    context = {"driftwarden": "plans", "plan": plan_id}
    problem = "KMS did not return the key for the plan's masked values"
    advice = "Check that the role may use the deployment's KMS key."
    with wrap_aws_errors(ServiceUnavailableError, problem, advice):
        return getattr(clients.retrying_client("kms"), operation)(EncryptionContext=context, **params)
