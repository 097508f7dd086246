"""Lets only the browser that opened the printed link use the server.

The link works once, and sets a cookie. Browsers send a cookie to every port of a host (RFC 6265, section
8.5), so the pages and the cookie are under a random path. That path alone gives no access.
"""

import logging
import secrets
import threading
from collections.abc import Iterable
from http import HTTPStatus
from typing import Final, cast
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from flask import Flask, Request, Response

from driftwarden.core.errors import summarize_error

ADDRESS: Final = "127.0.0.1"
"""Not `localhost`, which can resolve to ::1, where another user can listen on the same port."""

_COOKIE: Final = "driftwarden"
_LINK_PREFIX: Final = "/open/"
_SECRET_BYTES: Final = 16
_HEADERS: Final = {
    "Cache-Control": "no-store",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    # With `no-referrer`, our own forms would send `Origin: null`.
    "Referrer-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
}
_NEW_LINK_ADVICE: Final = (
    "For a new link, press Enter in the terminal that runs `driftwarden ui`, or start that command again."
)

logger = logging.getLogger(__name__)


class Guard:
    """The secrets of one server, and the checks of each request.

    Args:
        port: The port on which the server listens.
        start_path: The page that a link opens, below `prefix`.
        is_port_fixed: Others can predict the port. An earlier listener on it may have left a service worker
            in the browser, which would control our pages. So the server gets a random name below
            `localhost`, which is a new origin. That is not the default, because Safari may not resolve it.

    Attributes:
        prefix: The random path under which the app must have its routes, such as `/3f9a...`.
    """

    def __init__(self, port: int, start_path: str = "/", *, is_port_fixed: bool = False) -> None:
        self.prefix = f"/{secrets.token_hex(_SECRET_BYTES)}"
        name = f"{secrets.token_hex(_SECRET_BYTES)}.localhost" if is_port_fixed else ADDRESS
        self._host = f"{name}:{port}".removesuffix(":80")  # Browsers omit the default port.
        self._origin = f"http://{self._host}"
        self._start_path = start_path
        self._cookie = secrets.token_hex(_SECRET_BYTES)
        self._link_path: str | None = None
        self._lock = threading.Lock()

    def install(self, app: Flask, policy: str) -> None:
        """Check each request before any code of `app` runs, and add the security headers to each response.

        Args:
            app: The app to protect.
            policy: The Content Security Policy of its pages, without `frame-ancestors`.
        """
        application = app.wsgi_app

        def handle_request(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
            response = self._respond(Request(environ), application)
            response.headers.update(_HEADERS)
            response.headers["Content-Security-Policy"] = f"{policy}; frame-ancestors 'none'"
            return response(environ, start_response)

        # Otherwise Flask logs an exception with its URL and traceback.
        app.config["PROPAGATE_EXCEPTIONS"] = True
        app.wsgi_app = handle_request  # type: ignore[method-assign]  # Flask's way to add middleware.

    def create_link(self) -> str:
        """Return a URL that signs in one browser. An earlier link stops working."""
        with self._lock:
            self._link_path = _LINK_PREFIX + secrets.token_hex(_SECRET_BYTES)
            return self._origin + self._link_path

    def _respond(self, request: Request, application: WSGIApplication) -> Response:
        # After DNS rebinding, another site's requests arrive with that site's name.
        if request.headers.get("Host") != self._host:
            return _refuse(
                "Open the link exactly as it was printed.",
                "An SSH tunnel needs the same port at both ends.",
            )
        if request.method == "GET" and request.path.startswith(_LINK_PREFIX):
            return self._sign_in(request)
        if not self._is_signed_in(request):
            return _refuse("This browser is not signed in.", _NEW_LINK_ADVICE)
        if self._is_from_other_origin(request):
            return _refuse(
                "This request did not come from one of Driftwarden's pages, so nothing was done.",
                "Use the tab that the link opened.",
            )
        return _call_application(application, request)

    def _sign_in(self, request: Request) -> Response:
        with self._lock:
            if self._link_path is None or not _is_equal(request.path, self._link_path):
                return _refuse(
                    "This link was already used, or a newer one replaced it.",
                    _NEW_LINK_ADVICE,
                    "If someone else may have used it, stop `driftwarden ui`. That signs out every browser.",
                )
            self._link_path = None

        response = Response(status=HTTPStatus.SEE_OTHER, headers={"Location": self.prefix + self._start_path})
        # The browser comes from a file, which is another site. It would not send a strict cookie.
        response.set_cookie(_COOKIE, self._cookie, path=self.prefix, httponly=True, samesite="Lax")
        return response

    def _is_signed_in(self, request: Request) -> bool:
        if not _is_equal(request.path[: len(self.prefix)], self.prefix):
            return False
        # A server on another port can add a cookie of the same name.
        return any(_is_equal(cookie, self._cookie) for cookie in request.cookies.getlist(_COOKIE))

    def _is_from_other_origin(self, request: Request) -> bool:
        """Detect what `SameSite` does not: all ports of a host are one site."""
        if request.method in ("GET", "HEAD"):
            return request.headers.get("Sec-Fetch-Site") == "same-site"
        return request.headers.get("Origin") != self._origin


def _call_application(application: WSGIApplication, request: Request) -> Response:
    try:
        return cast(Response, Response.from_app(application, request.environ, buffered=True))
    except Exception as error:
        text = f"Internal error ({summarize_error(error)}). Please report it."
        logger.warning(text)
        return Response(text, HTTPStatus.INTERNAL_SERVER_ERROR, mimetype="text/plain")


def _is_equal(given: str, secret: str) -> bool:
    # As bytes, because `compare_digest` raises for text that is not ASCII.
    return secrets.compare_digest(given.encode(), secret.encode())


def _refuse(*lines: str) -> Response:
    return Response("\n".join(lines) + "\n", HTTPStatus.FORBIDDEN, mimetype="text/plain")
