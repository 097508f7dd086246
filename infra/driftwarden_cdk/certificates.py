"""Passes a company's CA bundle to the programs that download something."""

import os
from typing import Final

_VARIABLES: Final = ("PIP_CERT", "NODE_EXTRA_CA_CERTS", "SSL_CERT_FILE")
"""pip, npm and uv do not read AWS_CA_BUNDLE. Each has a variable of its own."""
CERTIFICATE_ADVICE: Final = "If a proxy inspects TLS, set AWS_CA_BUNDLE to your company's CA bundle."


def build_download_environment() -> dict[str, str]:
    """Return this process's environment, with the bundle for each program that has none of its own."""
    if bundle := os.environ.get("AWS_CA_BUNDLE"):
        # npm runs in another folder.
        return {**dict.fromkeys(_VARIABLES, os.path.abspath(bundle)), **os.environ}  # noqa: PTH100
    return dict(os.environ)
