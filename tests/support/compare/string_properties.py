"""Equivalent strings of each kind, and the string properties of a resource type."""

from collections.abc import Iterator

from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.comparison import ComparisonKind

ACCOUNT, REGION = "111122223333", "eu-west-1"
PER_TYPE, MAX_DEPTH = 2, 7
KEY = f"arn:aws:kms:{REGION}:{ACCOUNT}:key/aaaaaaaa-0000-4000-8000-000000000001"
EQUIVALENT_BY_KIND: dict[ComparisonKind | str, list[tuple[str, str]]] = {
    ComparisonKind.RESOURCE: [
        (f"arn:aws:sns:{REGION}:{ACCOUNT}:alerts", "alerts"),
        (f"arn:aws:iam::{ACCOUNT}:role/team/crawler", "crawler"),
        (f"arn:aws:logs:{REGION}:{ACCOUNT}:log-group:/g:*", f"arn:aws:logs:{REGION}:{ACCOUNT}:log-group:/g"),
        ("/hostedzone/Z0EXAMPLE", "Z0EXAMPLE"),
        ("alias/aws/sns", KEY),
    ],
    ComparisonKind.NETWORK: [("10.20.1.0/16", "10.20.0.0/16"), ("2001:DB8:0::/32", "2001:db8::/32")],
    ComparisonKind.INSTANT: [("1800000000", "2027-01-15T08:00:00Z"), ("2030-01-01", "2030-01-01T00:00:00Z")],
    ComparisonKind.SCHEDULE: [("rate(60 minutes)", "rate(1 hour)")],
    ComparisonKind.PRINCIPAL: [(f"arn:aws:iam::{ACCOUNT}:root", ACCOUNT)],
    ComparisonKind.PEM: [("-----BEGIN KEY-----\r\nQUJD", "-----BEGIN KEY-----\nQUJD\n")],
    ComparisonKind.BUCKET_PATH: [("s3://lake/in", "lake/in")],
    ComparisonKind.CHOSEN: [("LATEST", "1.4.0")],
    ComparisonKind.UNITS: [("1 vCPU", "1024")],
    ComparisonKind.ASSIGNMENTS: [("b=2;a=1;", "a=1;b=2")],
    ComparisonKind.URL: [("https://token.example.com", "token.example.com")],
    ComparisonKind.CUSTOM_NAME: [("custom:team", "team")],
    ComparisonKind.PROTOCOL: [("6", "tcp")],
    ComparisonKind.DNS_NAME: [
        ("api.example.org.", "api.example.org"),
        (r"\052.example.org", "*.example.org"),
    ],
    "case": [("TextInputFormat", "textinputformat")],
    "version": [("8.0", "8.0.45")],
    "json": [('{"a": 1, "b": "x"}', '{"b":"x","a":1}')],
    "never": [("0042", "42"), ("1.0", "1"), ("caf?", "café"), ("a?", "aé"), ("a", "?"), ("text", "text\n")],
}
"""Pairs of strings that are equivalent only in properties of the given kind."""


def iter_string_properties(
    prop: PropertyContext, depth: int = 0
) -> Iterator[tuple[tuple[str, ...], PropertyContext]]:
    """Yield the relative path and context of each string property. `*` denotes a list element."""
    shape = prop.shape
    if depth > MAX_DEPTH:
        return
    for name in shape.properties:
        for path, inner in iter_string_properties(prop.get_child(name), depth + 1):
            yield (name, *path), inner
    if shape.element.known:
        for path, inner in iter_string_properties(prop.element, depth + 1):
            yield ("*", *path), inner
    if not shape.properties and shape.is_map:
        yield ("Some.key",), prop.get_child("Some.key")
    elif "string" in shape.json_types:
        yield (), prop
