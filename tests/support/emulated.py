"""What moto works out anew for each emulated account and request: here once for all tests."""

from __future__ import annotations

import os
import random
from collections.abc import Callable
from functools import cache
from typing import Any, cast

from tests.support.once import by

# moto looks at it when it is imported, and would make images that nobody asks for.
os.environ["MOTO_EC2_LOAD_DEFAULT_AMIS"] = "false"


def emulate_sooner() -> None:
    """Have moto keep its URLs, sign all messages of SNS with one key, and stand in for botocore alone; and
    tests ask it by the same clients. The product makes its own, and none of them by boto3.
    """
    import boto3
    from moto.core import base_backend, models
    from moto.s3.models import S3Backend
    from moto.sns.models import Subscription

    _answer_sooner()
    models.RESPONSES_METHODS.clear()  # by which it would stand in for the library requests, too
    boto3.client = _by_caller(boto3.client, models.botocore_stubber)
    backends: Any = base_backend.BaseBackend
    backends.urls = property(by(type, backends.urls.fget))
    # An assignment is no method to mypy.
    setattr(S3Backend, "_url_module", backends._url_module)  # noqa: B010
    make_key = Subscription.private_key.__wrapped__
    key = cache(lambda: make_key(None))
    setattr(Subscription, "private_key", lambda _: key())  # noqa: B010


def _answer_sooner() -> None:
    """Have moto keep what it works out for each request: the method that answers an operation, the errors of
    a service, and whether a host names a bucket. An id of a request is made at once, not letter by letter.
    """
    from moto.core import errors, responses
    from moto.s3.responses import S3Response
    from moto.sqs import models as queues

    modules: tuple[Any, ...] = (responses, queues)
    for module in modules:
        module.camelcase_to_underscores = cache(module.camelcase_to_underscores)
    core, buckets = modules[0], cast("Any", S3Response)
    core.method_names_from_class = cache(core.method_names_from_class)
    core.gen_amzn_requestid_long = _request_id
    cast("Any", errors).ErrorLookupFactory = cache(errors.ErrorLookupFactory)
    by_host = by(lambda request: request.headers.get("host") or request.url, buckets.subdomain_based_buckets)
    buckets.subdomain_based_buckets = staticmethod(by_host)


def _request_id(headers: dict[str, Any]) -> str:
    headers["x-amzn-requestid"] = made = f"{random.getrandbits(208):052X}"
    return made


def _by_caller(make: Callable[..., Any], emulated: Any) -> Callable[..., Any]:
    """One client of a service for all who have the same credentials and region, while AWS is emulated."""
    made: dict[Any, Any] = {}

    def kept(*given: Any, **named: Any) -> Any:
        if not emulated.enabled:
            return make(*given, **named)
        caller = tuple((name, value) for name, value in os.environ.items() if name.startswith("AWS_"))
        key = given, *named.items(), *caller
        if key not in made:
            made[key] = make(*given, **named)
        return made[key]

    return kept
