"""Run `driftwarden ui` with a role on the emulator, and open it in Chromium."""

import json
import shutil
import signal
import subprocess
import threading
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http.client import HTTPConnection
from urllib.parse import urlsplit

from flask import Flask, request
from playwright.sync_api import Browser, Page, expect, sync_playwright
from werkzeug.serving import make_server

from scripts.emulator.sample_stacks import DATABASE_PASSWORD
from scripts.emulator.server import ACCOUNT
from scripts.polling import poll
from tests.support.e2e.gate import GateDriver
from tests.support.e2e.two_people import record_execution

BROWSER = shutil.which("chromium") or shutil.which("chromium-browser") or shutil.which("google-chrome")
PERSONAL_ROLES = f"arn:aws:sts::{ACCOUNT}:assumed-role/Personal*/*"
"""The entry for `personal_identities` that covers each `PersonalRole`."""
_TIMEOUT_SECONDS = 300


@dataclass(frozen=True, slots=True)
class PersonalRole:
    """A session of a role that belongs to one person."""

    gate: GateDriver
    role_arn: str
    session_arn: str
    variables: dict[str, str]

    @classmethod
    def create(cls, gate: GateDriver, person: str, *policies: str) -> PersonalRole:
        """Assume a new role that has only these shipped policies, such as `Approver`."""
        iam = gate.emulator.client("iam")
        name = f"Personal{person}"
        trust = {
            "Effect": "Allow",
            "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:root"},
            "Action": "sts:AssumeRole",
        }
        document = json.dumps({"Version": "2012-10-17", "Statement": [trust]})
        arn = iam.create_role(RoleName=name, AssumeRolePolicyDocument=document)["Role"]["Arn"]
        for policy in policies:
            iam.attach_role_policy(RoleName=name, PolicyArn=gate.deployment.outputs[f"{policy}PolicyArn"])

        session = gate.emulator.client("sts").assume_role(RoleArn=arn, RoleSessionName=person)
        variables = {
            "AWS_ACCESS_KEY_ID": session["Credentials"]["AccessKeyId"],
            "AWS_SECRET_ACCESS_KEY": session["Credentials"]["SecretAccessKey"],
            "AWS_SESSION_TOKEN": session["Credentials"]["SessionToken"],
        }
        return cls(gate, arn, session["AssumedRoleUser"]["Arn"], variables)

    @contextmanager
    def open_ui(self, browser: Browser, command: Sequence[str]) -> Iterator[Page]:
        """Run a `ui` command, and yield its first page.

        Afterwards, check that no page had the planted secret, broke the Content Security Policy, had a script
        error, opened a dialog or sent a request to another origin.
        """
        with self._run_command(command) as (file_url, link), browser.new_context() as context:
            context.set_default_timeout(_TIMEOUT_SECONDS * 1000)
            page = context.new_page()
            urls: set[str] = set()
            faults: list[str] = []
            messages: list[str] = []
            page.on("request", lambda sent: urls.add(sent.url))
            page.on("dialog", lambda dialog: faults.append(dialog.message))
            page.on("dialog", lambda dialog: dialog.dismiss())
            page.on("pageerror", lambda error: faults.append(error.message))
            page.on("console", lambda message: messages.append(message.text))
            page.goto(file_url, wait_until="commit")
            try:
                expect(page.get_by_role("main")).to_be_visible()
                yield page
            finally:
                print(page.locator("body").aria_snapshot())

            assert faults == []
            assert [text for text in messages if "Content Security Policy" in text] == []
            assert {urlsplit(url).netloc for url in urls - {file_url}} == {urlsplit(link).netloc}
            assert context.request.get(link).status == 403
            for url in urls - {file_url}:
                assert DATABASE_PASSWORD not in context.request.get(url).text()

    @contextmanager
    def _run_command(self, command: Sequence[str]) -> Iterator[tuple[str, str]]:
        """Yield the URL that the command gives the browser, and the link that it prints."""
        emulator = self.gate.emulator
        opened = emulator.folder / "opened-url"
        opened.write_text("")
        with serve_app(self._create_recording_proxy()) as proxy:
            variables = {
                "AWS_ENDPOINT_URL_SFN": proxy,
                "BROWSER": """sh -c 'echo "$0" > "$OPENED_URL"' %s""",
                "OPENED_URL": str(opened),
            }
            with subprocess.Popen(
                ["driftwarden", *command],
                env=emulator.environment | self.variables | variables,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
            ) as process:
                try:
                    assert process.stdout
                    line = process.stdout.readline()
                    assert line.startswith("Open "), line
                    yield poll(opened.read_text, _TIMEOUT_SECONDS).strip(), line.split()[1]
                    process.send_signal(signal.SIGTERM)
                    status = process.wait(_TIMEOUT_SECONDS)
                    assert (status, process.stdout.read().splitlines()[1:]) == (0, [])
                finally:
                    process.kill()

    def _create_recording_proxy(self) -> Flask:
        """Return an endpoint for Step Functions that records this role's executions, as CloudTrail does."""
        app = Flask(__name__)
        identity = {
            "type": "AssumedRole",
            "arn": self.session_arn,
            "sessionContext": {"sessionIssuer": {"type": "Role", "arn": self.role_arn}},
        }

        @app.post("/")
        def forward() -> tuple[bytes, int]:
            with closing(HTTPConnection("127.0.0.1", self.gate.emulator.port)) as connection:
                connection.request("POST", "/", request.get_data(), dict(request.headers))
                response = connection.getresponse()
                body = response.read()
            if response.status == 200 and request.headers["X-Amz-Target"].endswith(".StartExecution"):
                record_execution(self.gate.emulator, json.loads(body)["executionArn"], identity)
            return body, response.status

        return app


@contextmanager
def launch_browser() -> Iterator[Browser]:
    """Start the system's Chromium, so that Playwright downloads none."""
    expect.set_options(timeout=_TIMEOUT_SECONDS * 1000)
    with sync_playwright() as playwright, playwright.chromium.launch(executable_path=BROWSER) as browser:
        yield browser


@contextmanager
def serve_app(app: Flask) -> Iterator[str]:
    """Serve an app on a free port of 127.0.0.1, and yield its URL."""
    server = make_server("127.0.0.1", 0, app, threaded=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield f"http://127.0.0.1:{server.port}"
    finally:
        server.shutdown()
