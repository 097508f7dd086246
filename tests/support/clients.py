"""Clients with which tests create and inspect resources on moto."""

from functools import cache
from typing import Any

import boto3
import moto  # noqa: F401 - it intercepts only the sessions that are created after its import
from botocore.config import Config


@cache
def get_client(service: str) -> Any:
    """Return the us-east-1 client for moto's default account.

    All tests share it, because a new client takes as long as several requests. To register an event handler
    or patch a method, create your own with `boto3.client`.
    """
    session = boto3.Session("testing", "testing", region_name="us-east-1")
    return session.client(service, config=Config(ignore_configured_endpoint_urls=True))
