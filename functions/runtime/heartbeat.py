"""The optional heartbeat, which lets a service outside the account notice that scans have stopped."""

from typing import Final

from runtime.function import logger

_TIMEOUT_SECONDS: Final = 10


def send_heartbeat(url: str) -> None:
    """Send a GET request. A failure is logged without the URL, whose path is a secret."""
    # Imported lazily: most deployments have no heartbeat.
    from http.client import HTTPException
    from urllib.request import urlopen

    try:
        urlopen(url, timeout=_TIMEOUT_SECONDS).close()  # noqa: S310 - the configuration allows only HTTPS
    except (OSError, HTTPException, ValueError) as error:
        cause = f"{type(error).__name__} {getattr(error, 'code', '')}".rstrip()
        logger.warning("The heartbeat failed (%s). Check its URL.", cause)
