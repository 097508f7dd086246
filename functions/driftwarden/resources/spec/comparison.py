"""Comparison modes that a property can declare."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TypeAlias


class ComparisonKind(Enum):
    """How to compare a value whose registry schema is incomplete or wrong."""

    ORDERED = "a list whose order has a meaning, whatever the schema says"
    SET = "a list whose order has no meaning"
    AT_LEAST = "a set that holds more than the template declares: the rest belongs to AWS or to others"
    ATTRIBUTES = "Key/Value entries that always exist: the undeclared ones come and go with the service"
    CASELESS = "a text whose case the service does not keep"
    DNS_NAME = "a DNS name"
    VERSION = "a version of which only the leading parts may be declared"
    PROTOCOL = "an IP protocol by name or number"
    UNITS = "processing power or memory, as a plain number or with its unit"
    ASSIGNMENTS = "`name=value` pairs in one text, parted by semicolons, in any order"
    URL = "a URL whose scheme the service does not keep"
    CUSTOM_NAME = "an attribute's name, which the service puts its own prefix before"
    SERVICE_ROLE = "a role that the service replaces by the service-linked one"
    JSON = "a JSON document, however it is written"
    TEXT = "a text that belongs to the user byte for byte"
    RESOURCE = "a resource by its ARN, its name or its id; a KMS key by its alias too"
    NETWORK = "an address or a network in CIDR notation"
    INSTANT = "a moment or a day"
    SCHEDULE = "a rate or cron expression"
    PRINCIPAL = "who is allowed something: an account by its number or its root user"
    CHOSEN = "a value, or the word by which the service is asked to choose one: LATEST, Intelligent-Tiering"
    GRAPHQL = "a GraphQL schema, by what it defines"
    PEM = "a key or certificate with its BEGIN and END lines"
    BUCKET_PATH = "a bucket and a path in it, with or without s3://"


@dataclass(frozen=True, slots=True)
class KeyedList:
    """An unordered list whose elements are identified by `key_fields`."""

    key_fields: tuple[str, ...]


ComparisonMode: TypeAlias = "ComparisonKind | KeyedList"
