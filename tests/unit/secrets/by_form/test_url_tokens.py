"""Tokens in the paths of URLs."""

from driftwarden.secrets.by_form.url_tokens import iter_url_tokens
from tests.support.tables import table

RANDOM = "Vb27kQe90sLm4431Xr8pT5wZ"


@table(
    "address, is_found",
    {
        "random": (f"example.com/{RANDOM}", True),
        "too short": (f"example.com/{RANDOM[:20]}", False),
        "words": ("example.com/GettingStartedWithOurService", False),
        "letters that are no words": ("example.com/XkcdfgHjklmnPqrstvWxzbcd", True),
        "name in an AWS service": (f"sqs.amazonaws.com/{RANDOM}", False),
        "API Gateway": (f"a.execute-api.eu-west-1.amazonaws.com/{RANDOM}", True),
        "UUID of a receiver": ("example.com/ingest/12345678-1234-4abc-1234-123456789012", True),
        "base 36 of a receiver": ("example.com/ingest/kanari1belomu2tavesi", True),
    },
)
def test_token_in_a_path(address: str, is_found: bool) -> None:
    assert any(iter_url_tokens(f"https://{address}")) is is_found
