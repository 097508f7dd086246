"""Share one TLS context between clients that use the same CA bundle.

urllib3 reloads the bundle for every connection, which costs about 20 ms of CPU. Sharing relies on private
attributes of botocore's HTTP session; if they change, clients keep their own context.
"""

import ssl
import threading
from collections.abc import Callable
from typing import Any, Final

_contexts: Final[dict[bool | str, ssl.SSLContext]] = {}
_lock: Final = threading.Lock()


def share_tls_context(client: Any) -> bool:
    """Call `share_session_context` for a boto3 client."""
    endpoint = getattr(client, "_endpoint", None)
    return share_session_context(getattr(endpoint, "http_session", None))


def share_session_context(session: Any) -> bool:
    """Attach the shared TLS context to one of botocore's HTTP sessions, before its first request.

    Returns:
        False, leaving the session unchanged, if it disables verification, has a client certificate or proxy
        TLS settings, or lacks the expected botocore attributes.
    """
    try:
        pool_settings = session._manager.connection_pool_kw
        verify = session._verify
        has_custom_tls = session._cert_file or session._proxy_config.settings
        fresh: ssl.SSLContext = pool_settings["ssl_context"]
    except AttributeError, KeyError:
        return False
    if has_custom_tls or not verify:
        return False
    with _lock:
        shared = _contexts.get(verify)
        if shared is None:
            shared = _cache_ca_bundle(fresh)
            _contexts[verify] = shared
    pool_settings["ssl_context"] = shared
    return True


def _cache_ca_bundle(context: ssl.SSLContext) -> ssl.SSLContext:
    """Make the context skip CA bundles that it has already loaded."""
    loaded: set[tuple[Any, ...]] = set()
    load: Callable[..., None] = context.load_verify_locations

    def load_once(cafile: Any = None, capath: Any = None, cadata: Any = None) -> None:
        bundle = (cafile, capath, cadata)
        if bundle not in loaded:
            load(*bundle)
            loaded.add(bundle)

    context.load_verify_locations = load_once  # type: ignore[method-assign]
    return context
