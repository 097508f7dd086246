"""What botocore works out anew for each session and client: here once for all tests.

Tests make thousands of them, which was a third of what those tests cost. All that is kept follows from its
arguments alone, and nobody changes it afterwards.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from functools import cache, partial
from types import FunctionType, MethodType
from typing import Any

import botocore.auth
import botocore.client
import botocore.endpoint
import botocore.handlers
import botocore.hooks
import botocore.httpsession
import botocore.loaders
import botocore.parsers
import botocore.regions
import botocore.session
import botocore.utils


def work_out_once() -> None:
    """Have botocore keep what it makes of its data files."""
    creator = botocore.client.ClientCreator
    botocore.session.create_loader = cache(botocore.loaders.create_loader)
    botocore.hooks.accepts_kwargs = _of_functions(botocore.hooks.accepts_kwargs)
    botocore.hooks.EventAliaser._alias_event_name = _of_names(botocore.hooks.EventAliaser(None))
    botocore.client.ServiceModel = _kept(botocore.client.ServiceModel)
    botocore.regions.EndpointProvider = _kept(botocore.regions.EndpointProvider)
    creator._create_client_class = _by_service(creator._create_client_class)
    handlers = botocore.hooks._PrefixTrie
    handlers.__copy__ = _copied
    handlers.append_item = _apart(handlers.append_item)
    handlers.remove_item = _apart(handlers.remove_item)
    botocore.parsers.DEFAULT_TIMESTAMP_PARSER = _of_texts(botocore.parsers.DEFAULT_TIMESTAMP_PARSER)
    for looking in (botocore.endpoint, botocore.utils):
        looking.get_environ_proxies = _if_named(looking.get_environ_proxies)
    signer = botocore.auth.SigV4Auth
    # Whoever stands in for AWS looks at the name of the key, and at no signature.
    signer.canonical_request = signer.signature = lambda *_: "not-signed"
    signer.headers_to_sign = lambda *_: {}
    session = botocore.session.Session
    session._register_builtin_handlers = _registered(session._register_builtin_handlers)
    sessions = botocore.httpsession.URLLib3Session
    sessions._get_ssl_context = by(lambda session: session._verify or session, sessions._get_ssl_context)


def _of_functions(answer: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Of a method its function: the rest of it may belong to a client, which nobody should keep."""
    kept = cache(answer)

    def of(asked: Any) -> Any:
        function = asked
        while isinstance(function, partial | MethodType):
            function = function.func if isinstance(function, partial) else function.__func__
        if not isinstance(function, FunctionType | type):
            function = getattr(type(function), "__call__", function)  # noqa: B004 - its code, not whether
        return kept(function) if isinstance(function, FunctionType) else answer(asked)

    return of


def _of_texts(parse: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Times in texts: an emulated AWS says few others than the one of now."""
    kept = cache(parse)
    return lambda value: kept(value) if isinstance(value, str) else parse(value)


def _of_names(aliaser: Any) -> Callable[[Any, str], str]:
    alias = aliaser._alias_event_name
    return lambda _, name: str(alias(name))


def _kept(make: Callable[..., Any]) -> Callable[..., Any]:
    """One thing for the same arguments: names, and data of which the loader keeps but one copy."""
    made: dict[tuple[Any, ...], tuple[Any, Any]] = {}

    def kept(*given: Any, **named: Any) -> Any:
        arguments = (*given, *named.values())
        key = tuple(one if isinstance(one, str) else id(one) for one in arguments)
        if key not in made:
            made[key] = make(*given, **named), arguments
        return made[key][0]

    return kept


def by(key: Callable[[Any], Any], answer: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """One answer for all things of the same key."""
    known: dict[Any, Any] = {}

    def kept(asked: Any) -> Any:
        named = key(asked)
        if named not in known:
            known[named] = answer(asked)
        return known[named]

    return kept


def _if_named(proxies: Callable[[str], Any]) -> Callable[[str], Any]:
    """No proxies where no variable of the environment names one: botocore reads all of them twice to tell."""

    def find(url: str) -> Any:
        return proxies(url) if any(name.lower().endswith("_proxy") for name in os.environ) else {}

    return find


def _registered(register: Callable[..., None]) -> Callable[..., None]:
    """Every session begins with the same handlers; importing moto adds one."""
    ready: dict[int, Any] = {}

    def begin(session: Any, events: Any) -> None:
        number = len(botocore.handlers.BUILTIN_HANDLERS)
        if number in ready:
            events._emitter._handlers = _copied(ready[number])
        else:
            register(session, events)
            ready[number] = _copied(events._emitter._handlers)

    return begin


def _copied(trie: Any) -> Any:
    """The handlers by event, as a client gets them from its session: both keep them in the same place, until
    one of the two changes something.
    """
    made = type(trie)()
    made._root = trie._root
    return made


def _apart(change: Callable[..., None]) -> Callable[..., None]:
    """A change of the handlers of one event, on nodes that no copy shares."""

    def changed(trie: Any, event: str, *given: Any, **named: Any) -> None:
        node = trie._root = _copied_node(trie._root)
        for part in event.split("."):
            if part not in node["children"]:
                break
            node["children"][part] = node = _copied_node(node["children"][part])
        change(trie, event, *given, **named)

    return changed


def _copied_node(node: dict[str, Any]) -> dict[str, Any]:
    values = node["values"]
    return {
        "chunk": node["chunk"],
        "children": {**node["children"]},
        "values": type(values)(values[0][:], values[1][:], values[2][:]) if values else None,
    }


def _by_service(make: Callable[..., Any]) -> Callable[..., Any]:
    made: dict[int, Any] = {}

    def kept(creator: Any, name: str, model: Any) -> Any:
        if id(model) not in made:
            made[id(model)] = make(creator, name, model)
        return made[id(model)]

    return kept
