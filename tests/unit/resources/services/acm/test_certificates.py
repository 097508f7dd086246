"""Certificate Manager certificates."""

from typing import Any

import pytest

from driftwarden.core.model import LiveResource
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

CERTIFICATE = "AWS::CertificateManager::Certificate"
ARN = "arn:aws:acm:eu-central-1:111122223333:certificate/1"


@pytest.fixture
def certificate(responses: StubResponses) -> Any:
    options = {"CertificateTransparencyLoggingPreference": "ENABLED", "Export": "DISABLED"}
    responses["acm:DescribeCertificate"] = {
        "Certificate": {
            "DomainName": "example.com",
            "SubjectAlternativeNames": ["example.com"],
            "KeyAlgorithm": "RSA_2048",
            "Status": "ISSUED",
            "Options": options,
        }
    }
    responses["acm:ListTagsForCertificate"] = {"Tags": [{"Key": "team", "Value": "web"}]}
    return responses


def test_reads_certificate(certificate: Any, read: ResourceReader) -> None:
    assert read(CERTIFICATE, ARN) == LiveResource(
        {
            "DomainName": "example.com",
            "SubjectAlternativeNames": ["example.com"],
            "KeyAlgorithm": "RSA_2048",
            "CertificateTransparencyLoggingPreference": "ENABLED",
            "CertificateExport": "DISABLED",
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )


def test_tags_not_found_is_not_deletion(certificate: Any, read: ResourceReader) -> None:
    certificate.add_error("acm:ListTagsForCertificate", "ResourceNotFoundException")

    assert "Tags" not in assert_live(read(CERTIFICATE, ARN))
