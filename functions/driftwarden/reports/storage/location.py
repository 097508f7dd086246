"""S3 URIs and console links for stored reports."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final
from urllib.parse import quote

from driftwarden.reports.storage.keys import build_html_key

_CONSOLE_HOSTS: Final = {"cn-": "console.amazonaws.cn", "us-gov-": "console.amazonaws-us-gov.com"}


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportLocation:
    """The bucket, key and bucket region of a stored report."""

    bucket: str
    key: str
    region: str

    @property
    def uri(self) -> str:
        """The S3 URI of the JSON report."""
        return f"s3://{self.bucket}/{self.key}"

    @property
    def page_uri(self) -> str:
        """The S3 URI of the HTML report."""
        return f"s3://{self.bucket}/{build_html_key(self.key)}"

    @property
    def console_url(self) -> str:
        """The report's URL in the S3 console of the region's partition."""
        host = next((host for start, host in _CONSOLE_HOSTS.items() if self.region.startswith(start)), None)
        host = host or f"{self.region}.console.aws.amazon.com"
        return (
            f"https://{host}/s3/object/{quote(self.bucket)}?region={quote(self.region)}"
            f"&prefix={quote(self.key, safe='')}"
        )
