"""No other site, and no other user of the machine, can use the UI."""

import logging
import re
import threading
from concurrent.futures import ThreadPoolExecutor
from http.cookies import SimpleCookie
from urllib.parse import urlsplit

import pytest
from flask import Flask, request
from werkzeug.test import TestResponse

from driftwarden.cli.ui.guard import Guard

HOST = "127.0.0.1:8765"
ORIGIN = f"http://{HOST}"
SECRET = "correct-horse-battery-staple"


class GuardedApp:
    """An app behind a guard. `received` has the method of each request that reached any of its code."""

    def __init__(self, port: int = 8765, *, is_port_fixed: bool = False) -> None:
        self.guard = Guard(port, "/edit", is_port_fixed=is_port_fixed)
        self.page = f"{self.guard.prefix}/edit"
        self.received: list[str] = []
        self.app = Flask(__name__)
        self.app.before_request(lambda: self.received.append(request.method))
        self.app.add_url_rule(
            self.page, "edit", lambda: request.form.get("reason", ""), methods=["GET", "POST"]
        )
        self.app.add_url_rule(f"{self.page}/fail", "fail", lambda: str(int(SECRET)))
        self.guard.install(self.app, "default-src 'none'")

    def send(self, url: str, method: str = "GET", host: str = HOST, **headers: str) -> TestResponse:
        environ = {f"HTTP_{name.upper()}": value for name, value in {"host": host, **headers}.items()}
        client = self.app.test_client(use_cookies=False)
        return client.open(
            urlsplit(url).path, method=method, data={"reason": "tuned"}, environ_overrides=environ
        )

    def sign_in(self) -> str:
        """Return the value of the `Cookie` header."""
        return self.send(self.guard.create_link()).headers["Set-Cookie"].partition(";")[0]

    def assert_refused(self, response: TestResponse, advice: str = "") -> None:
        assert (response.status_code, self.received) == (403, [])
        assert "Set-Cookie" not in response.headers
        assert self.guard.prefix[1:] not in f"{response.headers}{response.text}"
        assert advice in response.text


@pytest.fixture
def ui() -> GuardedApp:
    return GuardedApp()


def test_link_sets_a_cookie_for_the_random_path_and_opens_the_start_page(ui: GuardedApp) -> None:
    link = ui.guard.create_link()
    response = ui.send(link)

    assert link.startswith(f"{ORIGIN}/")
    assert (response.status_code, response.location) == (303, ui.page)
    (cookie,) = SimpleCookie(response.headers["Set-Cookie"]).values()
    attributes = {name: value for name, value in cookie.items() if value}
    assert attributes == {"path": ui.guard.prefix, "httponly": True, "samesite": "Lax"}
    assert ui.guard.prefix not in link
    assert cookie.value not in link + ui.page


def test_each_server_has_its_own_path_cookie_and_link(ui: GuardedApp) -> None:
    other = GuardedApp()
    ui.guard.create_link()

    assert other.guard.prefix != ui.guard.prefix
    ui.assert_refused(ui.send(ui.page, cookie=other.sign_in()))
    ui.assert_refused(ui.send(other.guard.create_link()))


def test_link_works_once_even_for_concurrent_requests(ui: GuardedApp) -> None:
    link = ui.guard.create_link()
    barrier = threading.Barrier(8)

    def open_link(_: int) -> int:
        barrier.wait()
        return ui.send(link).status_code

    with ThreadPoolExecutor(8) as pool:
        assert sorted(pool.map(open_link, range(8))) == [303] + [403] * 7
    ui.assert_refused(ui.send(link), "press Enter")


def test_new_link_replaces_an_unused_one_and_signs_nobody_out(ui: GuardedApp) -> None:
    cookie = ui.sign_in()
    old = ui.guard.create_link()
    new = ui.guard.create_link()

    ui.assert_refused(ui.send(old))
    assert ui.send(new).status_code == 303
    assert ui.send(ui.page, cookie=cookie).status_code == 200


def test_guesses_and_other_methods_do_not_use_up_the_link(ui: GuardedApp) -> None:
    link = ui.guard.create_link()

    for guess in ("/open/", "/open/é%ff", link[:-1]):
        ui.assert_refused(ui.send(guess))
    for method in ("HEAD", "OPTIONS", "POST"):
        ui.assert_refused(ui.send(link, method, origin=ORIGIN))
    assert ui.send(link).status_code == 303


@pytest.mark.parametrize(
    "host", ["evil.example:8765", "localhost:8765", "127.0.0.1", "127.0.0.1:8766", f"{HOST}.evil.example", ""]
)
def test_other_host_is_refused(ui: GuardedApp, host: str) -> None:
    ui.assert_refused(ui.send(ui.page, host=host, cookie=ui.sign_in(), x_forwarded_host=HOST), "same port")
    ui.assert_refused(ui.send(ui.guard.create_link(), host=host))


def test_fixed_port_has_a_secret_origin_of_its_own_for_each_run() -> None:
    ui = GuardedApp(is_port_fixed=True)
    link = ui.guard.create_link()
    host = urlsplit(link).netloc
    earlier = urlsplit(GuardedApp(is_port_fixed=True).guard.create_link()).netloc
    assert re.fullmatch(r"[0-9a-f]{32}\.localhost:8765", host)

    for other in (HOST, "localhost:8765", earlier):
        response = ui.send(link, host=other)
        ui.assert_refused(response)
        assert host[:32] not in response.text
    cookie = ui.send(link, host=host).headers["Set-Cookie"].partition(";")[0]
    for other in (HOST, earlier):
        ui.assert_refused(ui.send(ui.page, "POST", host, cookie=cookie, origin=f"http://{other}"))
    assert ui.send(ui.page, "POST", host, cookie=cookie, origin=f"http://{host}").text == "tuned"


def test_host_has_no_port_if_that_is_80() -> None:
    ui = GuardedApp(80)
    assert ui.send(ui.guard.create_link(), host="127.0.0.1").status_code == 303


@pytest.mark.parametrize("method", ["GET", "HEAD", "OPTIONS", "POST"])
@pytest.mark.parametrize("cookie", ["", "driftwarden=", "driftwarden=guess", "driftwarden=é"])
def test_path_alone_gives_no_access(ui: GuardedApp, method: str, cookie: str) -> None:
    ui.sign_in()
    ui.assert_refused(ui.send(ui.page, method, cookie=cookie, origin=ORIGIN))


def test_cookie_alone_gives_no_access(ui: GuardedApp) -> None:
    ui.assert_refused(ui.send("/", cookie=ui.sign_in()), "press Enter")


def test_refusal_does_not_confirm_a_guessed_path(ui: GuardedApp) -> None:
    assert ui.send(ui.page).text == ui.send("/guess/edit").text


def test_cookie_from_another_port_does_not_sign_out(ui: GuardedApp) -> None:
    assert ui.send(ui.page, cookie=f"driftwarden=a; {ui.sign_in()}; driftwarden=b").status_code == 200


def test_own_form_reaches_the_app(ui: GuardedApp) -> None:
    assert ui.send(ui.page, "POST", cookie=ui.sign_in(), origin=ORIGIN).text == "tuned"
    assert ui.received == ["POST"]


@pytest.mark.parametrize("method", ["POST", "PUT", "OPTIONS"])
@pytest.mark.parametrize(
    "origin", ["null", "http://127.0.0.1:8766", f"{ORIGIN}0", f"https://{HOST}", "https://evil.example"]
)
def test_other_origin_is_refused(ui: GuardedApp, method: str, origin: str) -> None:
    ui.assert_refused(ui.send(ui.page, method, cookie=ui.sign_in(), origin=origin), "nothing was done")


def test_post_without_an_origin_is_refused(ui: GuardedApp) -> None:
    ui.assert_refused(ui.send(ui.page, "POST", cookie=ui.sign_in(), referer=ORIGIN + ui.page))


@pytest.mark.parametrize(
    ("site", "status"),
    [
        pytest.param("same-origin", 200, id="our link"),
        pytest.param("none", 200, id="address bar"),
        pytest.param("cross-site", 200, id="private file"),
        pytest.param("same-site", 403, id="another port"),
    ],
)
def test_page_on_another_port_cannot_load_ours(ui: GuardedApp, site: str, status: int) -> None:
    assert ui.send(ui.page, cookie=ui.sign_in(), sec_fetch_site=site).status_code == status


def test_every_response_has_the_security_headers(ui: GuardedApp) -> None:
    cookie = ui.sign_in()
    urls = {200: ui.page, 303: ui.guard.create_link(), 403: "/", 404: f"{ui.page}/x", 500: f"{ui.page}/fail"}
    expected = {
        "Content-Security-Policy": "default-src 'none'; frame-ancestors 'none'",
        "Referrer-Policy": "same-origin",
        "Cache-Control": "no-store",
        "Cross-Origin-Opener-Policy": "same-origin",
        "Cross-Origin-Resource-Policy": "same-origin",
        "X-Content-Type-Options": "nosniff",
    }
    for status, url in urls.items():
        response = ui.send(url, cookie=cookie)
        assert response.status_code == status
        assert {name: response.headers.get(name) for name in expected} == expected


def test_exception_is_reported_without_its_message_url_or_traceback(
    ui: GuardedApp, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.DEBUG)
    cookie = ui.sign_in()
    response = ui.send(f"{ui.page}/fail", cookie=cookie)

    for text in (response.text, caplog.text):
        assert "Internal error (ValueError at " in text
        assert [word for word in (SECRET, ui.guard.prefix, cookie, "Traceback") if word in text] == []
