"""The body of an HTTP response that a test gives to botocore."""

from collections.abc import Iterator
from io import BytesIO
from typing import Any


class RawBody(BytesIO):
    """The `raw` argument of `AWSResponse`, which expects urllib3's interface."""

    def stream(self, *_: Any, **__: Any) -> Iterator[bytes]:
        yield self.read()
