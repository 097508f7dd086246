"""Comparison modes that a property can declare."""

from dataclasses import dataclass
from enum import Enum


class ComparisonKind(Enum):
    """How to compare a value whose registry schema is incomplete or wrong. Values appear in explanations."""

    ORDERED = "an ordered list"
    SET = "an unordered list"
    AT_LEAST = "an unordered list that may contain undeclared elements"
    ATTRIBUTES = "Key/Value attributes, of which the service supplies the undeclared ones"
    CASELESS = "a case-insensitive string"
    ENUM = "an enum value, in either case and with hyphens or underscores"
    DNS_NAME = "a DNS name"
    VERSION = "a version that may be declared by its prefix"
    PROTOCOL = "an IP protocol by name or number"
    UNITS = "a CPU or memory size, with or without a unit"
    ASSIGNMENTS = "semicolon-separated `name=value` pairs in any order"
    URL = "a URL with an optional scheme"
    CUSTOM_NAME = "an attribute name, ignoring the prefix that the service adds"
    SERVICE_ROLE = "a role that the service replaces by the service-linked one"
    JSON = "a JSON document, ignoring formatting"
    TEXT = "an exact string"
    RESOURCE = "a resource identifier: ARN, name, id or KMS alias"
    NETWORK = "an address or a network in CIDR notation"
    INSTANT = "a timestamp or date"
    SCHEDULE = "a rate or cron expression"
    PRINCIPAL = "a principal, where an account id equals its root ARN"
    CHOSEN = "a value that the service may resolve from a keyword, such as LATEST or Intelligent-Tiering"
    GRAPHQL = "a GraphQL schema, by its definitions"
    PEM = "a PEM-encoded key or certificate"
    BUCKET_PATH = "a bucket and a path in it, with or without s3://"


@dataclass(frozen=True, slots=True)
class KeyedList:
    """An unordered list whose elements are identified by `key_fields`."""

    key_fields: tuple[str, ...]


type ComparisonMode = ComparisonKind | KeyedList
