"""An approval covers only the masked values that existed when it was requested."""

from unittest.mock import Mock

from driftwarden.gate.masked_values import hash_masked_values, load_masked_value_check
from driftwarden.remediation.model.plan import PlanContent
from tests.support.gate.builders import make_plan, make_removal, make_step
from tests.support.tables import table


def make_masked_plan(digest: str) -> PlanContent:
    plan = make_plan(make_step("A"), make_removal("B"))
    for _, item in plan.list_items():
        item.set_masked_hash(digest)
    return plan


@table(
    "requested, current, key_arn, is_unchanged, uses_kms",
    {
        "same value": ("one", "one", "key", True, True),
        "changed value": ("one", "two", "key", False, True),
        "masked since the request": ("", "one", "key", False, False),
        "nothing masked": ("", "", "key", True, False),
        "no key": ("one", "one", None, False, False),
    },
)
def test_masked_values(
    requested: str, current: str, key_arn: str | None, is_unchanged: bool, uses_kms: bool
) -> None:
    clients = Mock()
    kms = clients.retrying_client.return_value
    kms.generate_data_key.return_value = {"Plaintext": b"plain", "CiphertextBlob": b"encrypted"}
    kms.decrypt.return_value = {"Plaintext": b"plain"}

    stored = hash_masked_values(make_masked_plan(requested), clients, key_arn)
    check = load_masked_value_check(stored, "plan", clients)

    plan = make_masked_plan(current)
    assert check(plan.resources[0]) is is_unchanged
    assert check(plan.removals[0]) is is_unchanged
    assert bool(kms.method_calls) is uses_kms
