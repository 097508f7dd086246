"""A faster loader for botocore's service models.

By default, each session lists every service directory and parses up to 1 MB of JSON per client, about 5% of a
small scan.
"""

from __future__ import annotations

import gzip
from collections.abc import Collection, Iterator
from functools import cache
from pathlib import Path
from typing import Any

import orjson
from botocore.exceptions import DataNotFoundError
from botocore.loaders import JSONFileLoader, Loader, create_loader
from botocore.session import Session


class _OrjsonFileLoader(JSONFileLoader):  # type: ignore[misc]
    def load_file(self, file_path: str) -> Any:
        """Load `file_path` plus `.json` or `.json.gz`; return None if neither exists."""
        plain, compressed = Path(f"{file_path}.json"), Path(f"{file_path}.json.gz")
        if plain.is_file():
            return orjson.loads(plain.read_bytes())
        return orjson.loads(gzip.decompress(compressed.read_bytes())) if compressed.is_file() else None


class _LazyServiceNames(Collection[str]):
    """Services that have a model type. A membership test reads only that service's directory."""

    def __init__(self, loader: Loader, type_name: str) -> None:
        self._loader, self._type_name = loader, type_name

    def __contains__(self, service: object) -> bool:
        try:
            return bool(self._loader.list_api_versions(service, self._type_name))
        except DataNotFoundError:
            return False

    def __iter__(self) -> Iterator[str]:
        return iter(Loader.list_available_services(self._loader, self._type_name))

    def __len__(self) -> int:
        return sum(1 for _ in self)


class _SharedLoader(Loader):  # type: ignore[misc]
    @property
    def search_paths(self) -> list[str]:
        """A copy, because every boto3 session appends the path of its resource models, which are unused."""
        return list(super().search_paths)

    def list_available_services(self, type_name: str) -> Collection[str]:
        return _LazyServiceNames(self, type_name)


def install_model_loader(session: Session) -> Session:
    """Install the shared orjson-based model loader and return the session."""
    session.register_component("data_loader", _get_loader(session.get_config_variable("data_path")))
    return session


@cache
def _get_loader(data_path: str | None) -> Loader:
    """Return the loader whose model cache all sessions share."""
    paths = create_loader(data_path).search_paths
    return _SharedLoader(paths, file_loader=_OrjsonFileLoader(), include_default_search_paths=False)
