"""A faster loader for botocore's service models.

By default, each session lists every service directory and parses up to 1 MB of JSON per client, about 5% of a
small scan.
"""

from __future__ import annotations

import gzip
from collections.abc import Collection, Iterator
from functools import cache, partial
from pathlib import Path
from typing import Any

import orjson
from botocore.exceptions import DataNotFoundError
from botocore.loaders import JSONFileLoader, Loader, create_loader
from botocore.session import Session


class _Models(JSONFileLoader):  # type: ignore[misc]
    def load_file(self, file_path: str) -> Any:
        """Load `file_path` plus `.json` or `.json.gz`; return None if neither exists."""
        plain, packed = Path(f"{file_path}.json"), Path(f"{file_path}.json.gz")
        if plain.is_file():
            return orjson.loads(plain.read_bytes())
        return orjson.loads(gzip.decompress(packed.read_bytes())) if packed.is_file() else None


class _Described(Collection[str]):
    """Services that have a model type. A membership test reads only that service's directory."""

    def __init__(self, loader: Loader, type_name: str) -> None:
        self._loader, self._kind = loader, type_name

    def __contains__(self, service: object) -> bool:
        try:
            return bool(self._loader.list_api_versions(service, self._kind))
        except DataNotFoundError:
            return False

    def __iter__(self) -> Iterator[str]:
        return iter(Loader.list_available_services(self._loader, self._kind))

    def __len__(self) -> int:
        return sum(1 for _ in self)


def read_sooner(session: Session) -> Session:
    """Install the shared orjson-based model loader and return the session."""
    session.register_component("data_loader", _loader(session.get_config_variable("data_path")))
    return session


@cache
def _loader(data_path: str | None) -> Loader:
    """Return the loader whose model cache all sessions share."""
    loader = create_loader(data_path)
    loader.file_loader = _Models()
    loader.list_available_services = partial(_Described, loader)
    return loader
