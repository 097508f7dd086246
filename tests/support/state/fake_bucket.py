"""An in-memory state bucket with S3's conditional writes, which can pause or fail at each request."""

from collections.abc import Callable
from itertools import count

from driftwarden.core.errors import StateConflict, StateError
from driftwarden.core.stacks import StateOrigin
from driftwarden.state.bucket import FetchedObject


class FakeStateBucket:
    """An in-memory bucket. The `before_request` and `after_request` hooks may raise or block."""

    name = "state"

    def __init__(self) -> None:
        self.objects: dict[str, tuple[bytes, str]] = {}
        self.before_request: Callable[[str], None] = lambda operation: None
        self.after_request: Callable[[str], None] = lambda operation: None
        self._etags = count()

    def get(self, key: str) -> FetchedObject | None:
        self.before_request("get")
        stored = self.objects.get(key)
        self.after_request("get")
        if stored is None:
            return None
        return FetchedObject(body=stored[0], origin=StateOrigin(bucket=self.name, key=key, etag=stored[1]))

    def put(self, key: str, body: bytes, *, etag: str | None) -> str:
        operation = "create" if etag is None else "replace"
        self.before_request(operation)
        if self.objects.get(key, (b"", None))[1] != etag:
            raise StateConflict(f"{key} has another ETag")
        written = f'"{next(self._etags)}"'
        self.objects[key] = body, written
        self.after_request(operation)
        return written

    def delete(self, key: str, *, etag: str) -> None:
        self.before_request("delete")
        stored = self.objects.get(key)
        if stored and stored[1] != etag:
            raise StateConflict(f"{key} is another one")
        self.objects.pop(key, None)
        self.after_request("delete")


def raise_connection_lost(operation: str) -> None:
    raise StateError(f"{operation} got no response")
