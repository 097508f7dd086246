"""Loads botocore's service models, which is most of the time that creating the first clients takes."""

import gzip
from contextlib import suppress
from functools import cache, cached_property
from pathlib import Path
from typing import Any

import orjson
from botocore.loaders import JSONFileLoader, Loader, create_loader


@cache
def get_model_loader(data_path: str | None) -> Loader:
    """Return the loader for a value of `AWS_DATA_PATH`.

    All sessions share it. Otherwise each assumed role would hold its own copy of every service model.
    """
    return _ModelLoader(
        extra_search_paths=create_loader(data_path).search_paths,
        include_default_search_paths=False,
        file_loader=_FileLoader(),
    )


class _FileLoader(JSONFileLoader):  # type: ignore[misc]
    """Parses with orjson. botocore's loader builds an `OrderedDict` for each object, which is much slower."""

    def load_file(self, file_path: str) -> Any:
        for suffix, open_file in ((".json", open), (".json.gz", gzip.open)):
            with suppress(FileNotFoundError), open_file(file_path + suffix, "rb") as file:
                return orjson.loads(file.read())
        return None


class _ModelLoader(Loader):  # type: ignore[misc]
    """Finds a service's file without first searching the folders of the 400 other services."""

    def list_available_services(self, type_name: str) -> list[str]:
        """Return every service. If one lacks that file, loading it raises DataNotFoundError."""
        return self._services

    @cached_property
    def _services(self) -> list[str]:
        return sorted({folder.name for path in self.search_paths for folder in Path(path).glob("*/")})
