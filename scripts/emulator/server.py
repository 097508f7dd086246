"""Start and stop the MiniStack emulator on a free loopback port."""

import copy
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from types import TracebackType
from typing import Any, Final, NamedTuple

import boto3
from botocore.config import Config

from scripts.emulator.event_history import ADMIN_ROLE, EditRecorder

ROOT: Final = Path(__file__).resolve().parents[2]
PROGRAM: Final = (ROOT / ".emulator" / "bin" / "python", "-P", Path(__file__).with_name("start_emulator.py"))
REGION: Final = "us-east-1"
ACCOUNT: Final = "000000000000"
_TIMEOUT_SECONDS: Final = 60.0


class Denial(NamedTuple):
    """A request that IAM denied."""

    principal: str
    action: str
    resource: str


class Emulator:
    """MiniStack in a process group of its own, with its files in a temporary folder.

    With `enforce_iam`, leaving the context fails if IAM denied any request, even one whose error the caller
    handled. A test that expects denials must collect them with `take_denials`. `python` is the interpreter of
    an environment with another version of MiniStack.
    """

    def __init__(self, *, enforce_iam: bool = True, python: Path | None = None) -> None:
        self._program = (python or PROGRAM[0], *PROGRAM[1:])
        self.folder = Path(tempfile.mkdtemp(prefix="driftwarden-emulator-"))
        self.port = _find_free_port()
        self.endpoint = f"http://127.0.0.1:{self.port}"
        self._denial_log = self.folder / "denials.jsonl"
        self._denial_log.touch()
        self._denials_taken = 0
        self.account = ACCOUNT
        self.region = REGION
        self._access_key = "test"
        self._recorder: EditRecorder | None = None
        self.settings: dict[str, str] = {}
        """Variables for the emulator itself."""
        if enforce_iam:
            self.settings = {"AUTH": "true", "IAM_DENIAL_LOG": str(self._denial_log)}
        self._process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Emulator:
        with (self.folder / "emulator.log").open("wb") as log:
            self._process = subprocess.Popen(
                self._program,
                env={
                    # Its functions inherit these variables, and must not use the shell's endpoint or profile.
                    **_get_environment_without_aws(),
                    "GATEWAY_PORT": str(self.port),
                    "BIND_HOST": "127.0.0.1",
                    "IOT_MTLS_ENABLED": "0",
                    **self.settings,
                },
                cwd=self.folder,
                stdout=log,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        try:
            self._wait_until_ready()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        denials = self.take_denials()
        self.stop()
        if denials:
            raise AssertionError("\n".join(["Unexpected IAM denials:", *map(" ".join, denials)]))

    def for_account(self, account: str, region: str = REGION) -> Emulator:
        """Return a view of this emulator whose clients and environment use another account.

        The region applies only to its clients.
        """
        view = copy.copy(self)
        # MiniStack treats a 12-digit access key as the administrator of that account.
        view._access_key = account
        view.account = account
        view.region = region
        return view

    def for_author(self, person: str, role: str = ADMIN_ROLE) -> Emulator:
        """Return a view of this emulator whose clients record their writes in event history as a person's."""
        view = copy.copy(self)
        view._recorder = EditRecorder(
            endpoint=self.endpoint, account=self.account, region=self.region, person=person, role=role
        )
        return view

    def take_denials(self) -> list[Denial]:
        """Return the distinct requests that IAM denied since the previous call."""
        lines = self._denial_log.read_text().splitlines()[self._denials_taken :]
        self._denials_taken += len(lines)
        return sorted({Denial(*json.loads(line)) for line in lines})

    def stop(self) -> None:
        """End the emulator and every function that it runs, and remove its files."""
        if self._process and self._process.poll() is None:
            os.killpg(self._process.pid, signal.SIGTERM)
            try:
                self._process.wait(3)
            except subprocess.TimeoutExpired, KeyboardInterrupt:
                # A second Ctrl-C must not leave it running.
                os.killpg(self._process.pid, signal.SIGKILL)
                self._process.wait(10)
        shutil.rmtree(self.folder, ignore_errors=True)

    @property
    def environment(self) -> dict[str, str]:
        """Environment variables that point a process at the emulator instead of the user's AWS account."""
        return {
            **_get_environment_without_aws(),
            "PATH": os.pathsep.join((str(Path(sys.executable).parent), os.environ.get("PATH", os.defpath))),
            "AWS_ENDPOINT_URL": self.endpoint,
            "AWS_ACCESS_KEY_ID": self._access_key,
            "AWS_SECRET_ACCESS_KEY": "test",
            "AWS_REGION": REGION,
            "AWS_DEFAULT_REGION": REGION,
            "AWS_EC2_METADATA_DISABLED": "true",
            "CDK_DEFAULT_ACCOUNT": ACCOUNT,
            "CDK_DEFAULT_REGION": REGION,
        }

    @contextmanager
    def as_environment(self) -> Iterator[None]:
        """Point clients created in this context at the emulator."""
        before = dict(os.environ)
        os.environ.clear()
        os.environ.update(self.environment)
        try:
            yield
        finally:
            os.environ.clear()
            os.environ.update(before)

    def client(self, service: str) -> Any:
        """Create a boto3 client for the administrator, whom the emulator's CloudTrail calls `test`."""
        client = boto3.client(
            service,
            region_name=self.region,
            endpoint_url=self.endpoint,
            aws_access_key_id=self._access_key,
            aws_secret_access_key="test",
            config=Config(s3={"addressing_style": "path"}, retries={"total_max_attempts": 3}),
        )
        if self._recorder:
            self._recorder.attach(client)
        return client

    def create_inbox(self, name: str) -> str:
        """Create a queue that SNS and EventBridge may send to, and return its URL."""
        statement = {
            "Effect": "Allow",
            "Principal": {"Service": ["sns.amazonaws.com", "events.amazonaws.com"]},
            "Action": "sqs:SendMessage",
            "Resource": f"arn:aws:sqs:{REGION}:{ACCOUNT}:{name}",
        }
        policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]})
        return str(self.client("sqs").create_queue(QueueName=name, Attributes={"Policy": policy})["QueueUrl"])

    def record_calls(self) -> None:
        """Enable the emulator's CloudTrail recording."""
        self._configure("cloudtrail._recording_enabled", "true")

    @contextmanager
    def scale_waits(self, factor: float) -> Iterator[None]:
        """Multiply the waits and retry delays that Step Functions begins in this context. 0 skips them."""
        self._configure("stepfunctions._SFN_WAIT_SCALE", str(factor))
        try:
            yield
        finally:
            self._configure("stepfunctions._SFN_WAIT_SCALE", "1")

    def _configure(self, name: str, value: str) -> None:
        setting = json.dumps({name: value}).encode()
        with urllib.request.urlopen(f"{self.endpoint}/_ministack/config", data=setting, timeout=10):  # noqa: S310 - our own
            pass

    def reset(self) -> None:
        """Empty all accounts."""
        with urllib.request.urlopen(f"{self.endpoint}/_ministack/reset", data=b"", timeout=60):  # noqa: S310 - our own
            pass

    def read_log(self) -> str:
        """Return the end of the emulator's log."""
        return (self.folder / "emulator.log").read_text(errors="replace")[-4000:]

    def _wait_until_ready(self) -> None:
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while time.monotonic() < deadline:
            try:
                with urllib.request.urlopen(f"{self.endpoint}/_ministack/health", timeout=1):  # noqa: S310 - our own
                    return
            except OSError:
                if self._process is None or self._process.poll() is not None:
                    raise RuntimeError(f"the emulator stopped: {self.read_log()}") from None
                time.sleep(0.2)
        raise RuntimeError(f"the emulator did not respond within {_TIMEOUT_SECONDS:.0f} s: {self.read_log()}")


def _get_environment_without_aws() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "CDKD_"))}


def _find_free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])
