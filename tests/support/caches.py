"""Share immutable botocore and moto data between the thousands of sessions that the tests create.

Set DRIFTWARDEN_TEST_CACHES=0 to run without these caches. `.ci/run` does so for part of the suite.
"""

import os
import sys
from collections.abc import Callable
from functools import cache, lru_cache, partial
from typing import Any

import botocore.client
import botocore.hooks
import botocore.httpsession
import botocore.loaders
import botocore.regions
import botocore.session

ENABLED = os.environ.get("DRIFTWARDEN_TEST_CACHES") != "0"


def install_botocore_caches() -> None:
    """Cache the data loader, service models, client methods, event names, endpoint rules and TLS contexts."""
    if not ENABLED:
        return
    botocore.session.create_loader = _get_shared_loader
    botocore.client.ServiceModel = _cache_by_identity(botocore.client.ServiceModel)
    botocore.regions.EndpointProvider = _cache_by_identity(botocore.regions.EndpointProvider)
    creator = botocore.client.ClientCreator
    creator._create_methods = _cache_by_service_model(creator._create_methods)
    creator._create_name_mapping = _cache_by_service_model(creator._create_name_mapping)
    # Every session and client has an aliaser, and all of them use the default aliases.
    aliaser = botocore.hooks.EventAliaser
    aliaser._alias_event_name = staticmethod(cache(aliaser(None)._alias_event_name))
    botocore.hooks.accepts_kwargs = _cache_by_code(botocore.hooks.accepts_kwargs)
    session_class = botocore.httpsession.URLLib3Session
    session_class._get_ssl_context = _cache_tls_context(session_class._get_ssl_context)


def install_moto_caches() -> None:
    """Cache moto's URL tables, method lists and SNS signing key, if the collected tests use moto."""
    if not ENABLED or "moto" not in sys.modules:
        return
    from moto.core import responses, utils
    from moto.core.base_backend import BaseBackend
    from moto.sns.models import Subscription

    responses_module: Any = responses
    responses_module.method_names_from_class = cache(utils.method_names_from_class)
    backend_class: Any = BaseBackend
    backend_class.urls = property(lru_cache(maxsize=32)(backend_class.urls.fget))
    subscription_class: Any = Subscription
    subscription_class.private_key = staticmethod(partial(subscription_class.private_key, None))


_create_loader = cache(botocore.loaders.create_loader)


def _get_shared_loader(data_path: str | None = None) -> Any:
    loader = _create_loader(data_path)
    # Each boto3 session appends its data directory, and loading a service model searches every entry.
    loader.search_paths[:] = dict.fromkeys(loader.search_paths)
    return loader


def _cache_by_identity(create: Callable[..., Any]) -> Callable[..., Any]:
    """Cache a constructor whose arguments are strings or unhashable data that the loader caches."""
    entries: dict[tuple[Any, ...], tuple[Any, Any]] = {}

    def get(*args: Any, **kwargs: Any) -> Any:
        values = (*args, *kwargs.values())
        key = tuple(value if isinstance(value, str) else id(value) for value in values)
        if key not in entries:
            # Keep the arguments alive, so that their ids are not reused.
            entries[key] = create(*args, **kwargs), values
        return entries[key][0]

    return get


def _cache_by_service_model(create: Callable[[Any, Any], dict[str, Any]]) -> Callable[[Any, Any], Any]:
    entries: dict[Any, dict[str, Any]] = {}

    def get(creator: Any, model: Any) -> dict[str, Any]:
        if model not in entries:
            entries[model] = create(creator, model)
        return entries[model].copy()  # The caller adds class attributes.

    return get


def _cache_by_code(inspect: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Cache a check of a function's signature without keeping the function or its instance alive."""
    results: dict[Any, Any] = {}

    def get(function: Any) -> Any:
        if not (code := getattr(function, "__code__", None)):
            return inspect(function)
        if code not in results:
            results[code] = inspect(function)
        return results[code]

    return get


def _cache_tls_context(create: Callable[[Any], Any]) -> Callable[[Any], Any]:
    contexts: dict[Any, Any] = {}

    def get(session: Any) -> Any:
        if not session._verify or session._verify not in contexts:
            contexts[session._verify] = create(session)
        return contexts[session._verify]

    return get
