"""The digest function in the synthesized templates."""

import json
import re

from scripts.synthesis import SynthesizedApp


def list_resources(statements: list[dict[str, object]], action: str) -> str:
    return json.dumps([item["Resource"] for item in statements if action in str(item["Action"])])


def test_role_cannot_page_read_resources_or_change_findings(example: SynthesizedApp) -> None:
    statements = example.get_allow_statements("DigestSenderRole")
    services = re.findall(r"(\w+):", str([item["Action"] for item in statements]))
    assert set(services) == {"kms", "logs", "s3", "sns", "sqs", "xray"}
    assert "urgent" not in list_resources(statements, "sns:Publish").lower()
    written = re.findall(r'"/([^"]+)', list_resources(statements, "s3:PutObject"))
    assert sorted(written) == ["digest/state.json", "pages/digests/*"]
    assert re.findall(r'"/([^"]+)', list_resources(statements, "s3:DeleteObject")) == ["digest/queue/*"]


def test_listed_scanner_only_adds_to_its_own_queue(example: SynthesizedApp) -> None:
    (statement,) = (item for item in example.get_scanner_statements("Shop") if "/digest/" in str(item))
    arns = [json.dumps(arn) for arn in statement["Resource"] if "/digest/" in str(arn)]
    assert statement["Action"] == "s3:PutObject"
    assert sorted(re.findall(r'Shop([^"]+)', " ".join(arns))) == ["/*", "~*"]
    assert len(arns) == 2


def test_failed_digest_is_retried_and_then_kept(example: SynthesizedApp) -> None:
    configs = example.find_resources("AWS::Lambda::EventInvokeConfig")
    (config,) = (item for name, item in configs.items() if name.startswith("Digest"))
    assert config["MaximumRetryAttempts"] == 2
    assert "Failures" in str(config["DestinationConfig"]["OnFailure"])
