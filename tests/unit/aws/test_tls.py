"""The shared TLS context verifies certificates and loads the CA bundle once."""

import base64
import datetime
import hashlib
import ipaddress
import ssl
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from botocore.exceptions import SSLError
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from driftwarden.aws.clients import Clients
from driftwarden.aws.tls import share_tls_context
from driftwarden.read.access import ReadAccess
from driftwarden.read.code import download_package
from driftwarden.read.quotas import RateLimiter

LOCALHOST = x509.IPAddress(ipaddress.ip_address("127.0.0.1"))
OTHER_HOST = x509.DNSName("elsewhere.example")


@dataclass(frozen=True)
class CertificateAuthority:
    """A certificate authority; `bundle` is the file that trusts it."""

    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey
    bundle: Path

    @classmethod
    def create(cls, folder: Path, name: str) -> CertificateAuthority:
        key = ec.generate_private_key(ec.SECP256R1())
        subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
        unsigned = _build_certificate(subject, subject, key).add_extension(
            x509.BasicConstraints(ca=True, path_length=None), critical=True
        )
        certificate = unsigned.sign(key, hashes.SHA256())
        bundle = folder / f"{name}.pem"
        bundle.write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
        return cls(certificate, key, bundle)

    def issue(self, name: x509.GeneralName) -> Path:
        """Write a server key and certificate for `name` and return the file."""
        key = ec.generate_private_key(ec.SECP256R1())
        unsigned = _build_certificate(x509.Name([]), self.certificate.subject, key).add_extension(
            x509.SubjectAlternativeName([name]), critical=True
        )
        path = self.bundle.with_suffix(".server")
        path.write_bytes(
            key.private_bytes(
                serialization.Encoding.PEM,
                serialization.PrivateFormat.PKCS8,
                serialization.NoEncryption(),
            )
            + unsigned.sign(self.key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
        )
        return path


def _build_certificate(subject: x509.Name, issuer: x509.Name, key: ec.EllipticCurvePrivateKey) -> Any:
    now = datetime.datetime.now(datetime.UTC)
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - datetime.timedelta(days=1))
        .not_valid_after(now + datetime.timedelta(days=1))
    )


class _IdentityHandler(BaseHTTPRequestHandler):
    """Serves GetCallerIdentity and a download, and closes the connection after each request."""

    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Length", "4")
        self.end_headers()
        self.wfile.write(b"code")

    def do_POST(self) -> None:
        body = (
            b"<GetCallerIdentityResponse><GetCallerIdentityResult><Account>123456789012</Account>"
            b"<Arn>arn:aws:iam::123456789012:user/a</Arn><UserId>A</UserId></GetCallerIdentityResult>"
            b"<ResponseMetadata><RequestId>1</RequestId></ResponseMetadata></GetCallerIdentityResponse>"
        )
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header("Content-Type", "text/xml")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        """Disable request logging."""


@dataclass
class Servers:
    """Starts HTTPS servers on this machine and stops them at the end."""

    running: list[HTTPServer]

    def start(self, certificate: Path) -> str:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate)
        server = HTTPServer(("127.0.0.1", 0), _IdentityHandler)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.running.append(server)
        return f"https://127.0.0.1:{server.server_port}"


@pytest.fixture
def servers() -> Iterator[Servers]:
    pool = Servers([])
    yield pool
    for server in pool.running:
        server.shutdown()
        server.server_close()


@pytest.fixture
def make_client(monkeypatch: pytest.MonkeyPatch) -> Any:
    for name, value in {
        "AWS_ACCESS_KEY_ID": "a",
        "AWS_SECRET_ACCESS_KEY": "b",
        "AWS_MAX_ATTEMPTS": "1",
    }.items():
        monkeypatch.setenv(name, value)

    def make(endpoint: str, trusted: CertificateAuthority) -> Any:
        monkeypatch.setenv("AWS_ENDPOINT_URL", endpoint)
        monkeypatch.setenv("AWS_CA_BUNDLE", str(trusted.bundle))
        return Clients(region="us-east-1").single_attempt_client("sts")

    return make


def get_tls_context(client: Any) -> Any:
    return client._endpoint.http_session._manager.connection_pool_kw["ssl_context"]


def test_ca_bundle_is_loaded_once(
    tmp_path: Path, servers: Servers, make_client: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    loads: list[str] = []
    load = ssl.SSLContext.load_verify_locations

    def record_load(context: ssl.SSLContext, *bundle: Any) -> None:
        loads.append(bundle[0])
        load(context, *bundle)

    monkeypatch.setattr(ssl.SSLContext, "load_verify_locations", record_load)
    authority = CertificateAuthority.create(tmp_path, "trusted")
    endpoint = servers.start(authority.issue(LOCALHOST))
    clients = [make_client(endpoint, authority) for _ in range(2)]
    responses = [client.get_caller_identity()["Account"] for client in clients for _ in range(3)]
    assert responses == ["123456789012"] * 6
    assert loads == [str(authority.bundle)]
    assert get_tls_context(clients[0]) is get_tls_context(clients[1])


def test_untrusted_server_is_rejected_after_trusted_one(
    tmp_path: Path, servers: Servers, make_client: Any
) -> None:
    trusted, untrusted = (
        CertificateAuthority.create(tmp_path, "trusted"),
        CertificateAuthority.create(tmp_path, "stranger"),
    )
    make_client(servers.start(trusted.issue(LOCALHOST)), trusted).get_caller_identity()
    client = make_client(servers.start(untrusted.issue(LOCALHOST)), trusted)
    with pytest.raises(SSLError, match="CERTIFICATE_VERIFY_FAILED"):
        client.get_caller_identity()


def test_different_bundles_use_different_contexts(tmp_path: Path, servers: Servers, make_client: Any) -> None:
    first, second = (
        CertificateAuthority.create(tmp_path, "first"),
        CertificateAuthority.create(tmp_path, "second"),
    )
    endpoint = servers.start(first.issue(LOCALHOST))
    assert make_client(endpoint, first).get_caller_identity()
    with pytest.raises(SSLError):
        make_client(endpoint, second).get_caller_identity()


def test_a_certificate_for_another_host_is_refused(
    tmp_path: Path, servers: Servers, make_client: Any
) -> None:
    authority = CertificateAuthority.create(tmp_path, "trusted")
    client = make_client(servers.start(authority.issue(OTHER_HOST)), authority)
    with pytest.raises(SSLError, match=r"doesn't match|not match"):
        client.get_caller_identity()


@pytest.mark.parametrize(
    "session",
    [
        SimpleNamespace(),
        SimpleNamespace(_manager=SimpleNamespace(connection_pool_kw={}), _verify=True),
    ],
)
def test_unexpected_client_internals_are_left_unchanged(session: Any) -> None:
    assert not share_tls_context(SimpleNamespace(_endpoint=SimpleNamespace(http_session=session)))
    assert not share_tls_context(SimpleNamespace())


@pytest.mark.parametrize(
    "session",
    [{"_verify": False}, {"_cert_file": "own.pem"}, {"_proxy_config": SimpleNamespace(settings={"a": "b"})}],
)
def test_custom_tls_settings_disable_sharing(session: dict[str, Any]) -> None:
    context = ssl.create_default_context()
    manager = SimpleNamespace(connection_pool_kw={"ssl_context": context})
    defaults = {"_verify": True, "_cert_file": None, "_proxy_config": SimpleNamespace(settings={})}
    client = SimpleNamespace(
        _endpoint=SimpleNamespace(http_session=SimpleNamespace(_manager=manager, **{**defaults, **session}))
    )
    assert not share_tls_context(client)
    assert manager.connection_pool_kw["ssl_context"] is context


@pytest.mark.parametrize("setting", ["AWS_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "profile"])
def test_code_download_trusts_only_the_configured_bundle(
    tmp_path: Path, servers: Servers, monkeypatch: pytest.MonkeyPatch, setting: str
) -> None:
    company = CertificateAuthority.create(tmp_path, "company")
    stranger = CertificateAuthority.create(tmp_path, "stranger")
    monkeypatch.delenv("AWS_CA_BUNDLE", raising=False)
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(stranger.bundle))
    config = "[profile work]\n"
    if setting == "profile":
        config += f"ca_bundle = {company.bundle}\n"
    else:
        monkeypatch.setenv(setting, str(company.bundle))
    (tmp_path / "config").write_text(config)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    access = ReadAccess(region="us-east-1", clients=Clients(profile="work"), rate_limiter=RateLimiter())
    code_hash = base64.b64encode(hashlib.sha256(b"code").digest()).decode()

    assert download_package(access, servers.start(company.issue(LOCALHOST)), code_hash) == b"code"
    with pytest.raises(SSLError):
        download_package(access, servers.start(stranger.issue(LOCALHOST)), code_hash)
