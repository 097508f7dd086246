"""Credentials in URLs, connection strings, documents, map keys and error messages."""

from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.collect import register_live_secrets
from driftwarden.secrets.resolve.baseline import resolve_baseline
from driftwarden.secrets.text.embedded import parse_json_document
from tests.support.scanners import make_scanner
from tests.support.secrets.builders import build_findings

SECRET = "Zq7c41be09d3f5a8x2Lm6Tt0"
TEXTS = (
    "https://hooks.slack.com/services/T01/B01/%s",
    "https://discord.com/api/webhooks/1234/%s",
    "https://x.webhook.office.com/webhookb2/a@b/IncomingWebhook/%s/c",
    "https://events.pagerduty.com/integration/%s/enqueue",
    "https://api.telegram.org/bot123:%s/sendMessage",
    "https://chat.test/hooks/%s",
    "https://hooks.chat.test/services/T01/%s",
    "https://logs.test/ingest/%s",
    "https://a.test:8443/v1/%s/send?a=1",
    "https://fn.test/api?code=%s",
    "https://a.test/c?sv=1&sig=%s",
    "https://%s@sentry.test/1",
    "redis://:%s@host:6379",
    "jdbc:oracle:thin:scott/%s@//h:1521/x",
    "scott/%s@db.test:1521/x",
    "app:%s@tcp(db:3306)/shop",
    "Server=db;Pwd={a;%s};Uid=app",
    "Server=db;Password=two %s;Uid=app",
    "<db><password>%s</password></db>",
    '<w:Password Type="text">\n  <![CDATA[<%s]]></w:Password>',
    "<name>db.password</name>\n<value>%s</value>",
    '<add key="ApiKey" value="%s"/>',
    '<add value="%s" key="ApiKey"/>',
    '<entry key="password">%s</entry>',
    "Value '%s' at 'masterUserPassword' failed to satisfy constraint",
    "Invalid password: %s",
    'Too long: [{"name": "DB_PASSWORD", "value": "%s"}]',
)
YAML_TEXTS = (
    "db:\n  secret: |\n    first\n    %s\n  port: 1",
    "file: |\n  secret: >-\n    %s\n",
    "secret:\n  %s\n",
    "secret: &shared %s\n",
    "env:\n- name: DB_PASSWORD\n  value: %s\n",
    "db: {user: app, secret: %s}",
)


def mask(live: Any, recorded: Any = "") -> Any:
    record = ResourceState(
        logical_id="R", resource_type="AWS::Test::Thing", physical_id="r", properties={"Config": recorded}
    )
    scanner = make_scanner(record, (), "report")
    baseline = resolve_baseline(record, scanner.state, scanner.resolver)
    register_live_secrets({"Config": live}, record, baseline)
    return build_findings([Difference(path=("Config",), live=live)], baseline, record)[0].live


@pytest.mark.parametrize("template", TEXTS)
def test_credential_is_masked_in_values_keys_and_messages(template: str) -> None:
    text = template % SECRET
    redacted = Redactor().redact_text(text)
    assert SECRET not in repr((mask(text), mask({text: 1}), redacted))
    assert Redactor().redact_text(redacted) == redacted


@pytest.mark.parametrize("template", YAML_TEXTS)
def test_yaml_credential_is_masked(template: str) -> None:
    assert SECRET not in mask(template % SECRET)


@pytest.mark.parametrize(
    ("live", "recorded"),
    [
        ({SECRET: "ann"}, {"***": "ann"}),
        ({SECRET: "ann"}, {"{{resolve:secretsmanager:rotated}}": "ann"}),
        ({"ApiKeys": {SECRET: "ann"}}, {}),
        ({"integration.request.header.Authorization": f"'{SECRET}'"}, {}),
    ],
)
def test_secret_in_or_under_a_map_key_is_masked(live: Any, recorded: Any) -> None:
    assert SECRET not in repr(mask(live, recorded))


@pytest.mark.parametrize(
    "text",
    [
        "https://shop.test/webhooks/order-created-notification",
        "https://shop.test/alerts/OrderCreatedNotificationV2",
        "https://shop.test/notify/orders-prod-eu-west-1-2025",
        "https://sqs.us-east-1.amazonaws.com/111122223333/Shop-Q63C6E3AB-x7Kq2Lm9ZpT4",
        "https://login.test/3f2b8c1e-7a4d-4e9b-b1c6-0d5e8f7a9c21/v2.0",
        "https://git.test/shop/commit/9fceb02d0ae598e95dc970b74767f19372d61af8",
        "https://wiki.test/Runbook-9fceb02d0ae598e95dc970b74767f193",
        "registry.test/team/app@sha256:0123456789abcdef",
        "arn:aws:sts::111122223333:assumed-role/Ops/ann@shop.test",
        "<password>${DB_PASSWORD}</password><port>5432</port>",
        "Server=db;Password={{resolve:secretsmanager:db}};Uid=app",
        "Invalid token: expired",
        "env:\n- name: LOG\n  value: debug",
    ],
)
def test_ordinary_text_stays_readable(text: str) -> None:
    assert mask(text) == text


def test_deeply_nested_json_is_treated_as_text() -> None:
    assert parse_json_document("[" * 200_000) is ABSENT


@pytest.mark.parametrize("text", ["Invalid document near client_secret: %s (line 3)", "bad\\n  secret: '%s'"])
def test_yaml_in_an_error_message_is_masked(text: str) -> None:
    assert Redactor().redact_text(text % "Zq7c41be09d3f5a8x2") == text % "***"
    assert Redactor().redact_text(text % "prod/orders-db-2") == text % "prod/orders-db-2"


@pytest.mark.parametrize(
    ("name", "url"),
    [
        ("Endpoint", "https://a.test/%s"),
        ("InvocationEndpoint", "https://a.test/v1/%s/x"),
        ("TARGET", "https://a.test/ingest/%s"),
    ],
)
def test_uuid_is_a_token_in_a_url_that_receives_events(name: str, url: str) -> None:
    assert mask({name: url % "3f2b8c1e-7a4d-4e9b-b1c6-0d5e8f7a9c21"}) == {name: url % "***"}
