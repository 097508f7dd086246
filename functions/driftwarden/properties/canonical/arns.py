"""Match ARNs with equivalent names and ids in the stack's account and region."""

import re

from driftwarden.core.arns import find_arn, get_root_account

LOG_GROUP = re.compile(r"(arn:aws[\w-]*:logs:[^:]*:[^:]*:log-group:[^:*]+):\*")
"""`arn:aws:logs:eu-west-1:111122223333:log-group:app:*`."""
SECRET = re.compile(r"secret:(.+)-[A-Za-z0-9]{6}")
"""The resource part of a secret's ARN: `secret:db-AbC123`."""
SECRET_SUFFIX = re.compile(r"-[A-Za-z0-9]{6}$")
"""Random suffix that Secrets Manager appends to a secret's name. A partial ARN omits it."""
TYPED_RESOURCE = re.compile(r"[a-zA-Z-]+(?P<separator>[:/])(?P<name>.+)", re.DOTALL)
"""A resource part that starts with its type: `role/admin` or `function:orders`."""
NAME_SUFFIX = re.compile(r".+:\w+Name/(.+)")
"""A resource part that ends with a name: `autoScalingGroup:<id>:autoScalingGroupName/web`."""
TASK_DEFINITION = re.compile(r"task-definition/(.+):\d+")
HOSTED_ZONE = re.compile(r"/?hostedzone/(Z[A-Z0-9]+)")


def normalize_log_group_arn(text: str) -> str:
    """Strip the trailing `:*` from a log group ARN (CloudWatch Logs, "ARN format")."""
    match = LOG_GROUP.fullmatch(text)
    if not match:
        return text
    return match.group(1)


def normalize_hosted_zone_id(text: str) -> str:
    """Strip the `/hostedzone/` prefix that the Route 53 API adds to a zone id."""
    match = HOSTED_ZONE.fullmatch(text)
    if not match:
        return text
    return match.group(1)


def is_service_linked_role(arn: str, account: str | None) -> bool:
    """Match a service-linked role of an account. Any role's path can contain the same text further on."""
    owner = account or r"\d{12}"
    return re.match(rf"arn:[\w-]+:iam::{owner}:role/aws-service-role/", arn) is not None


def is_revision_of(family: object, arn: object) -> bool:
    """Return whether a value is the ARN of a task definition in a family, such as `web`."""
    match = TASK_DEFINITION.fullmatch(str(arn).split(":", 5)[-1])
    return match is not None and match[1] == family


def normalize_resource_id(text: str) -> str:
    """Normalize a log group ARN or a hosted zone id. Other strings are unchanged."""
    return normalize_hosted_zone_id(normalize_log_group_arn(text))


def normalize_account_principal(text: str) -> str:
    """Convert an account root ARN to the equivalent account id. Other strings are unchanged."""
    return get_root_account(text) or text


def get_short_forms(arn: str, region: str, account: str | None) -> frozenset[str]:
    """Return the short forms of an ARN, or none if it belongs to another account or region.

    `arn:aws:lambda:eu-west-1:111122223333:function:f:3` -> `function:f:3`, `f:3`,
    `111122223333:function:f:3`; `arn:aws:iam::111122223333:role/team/r` -> `role/team/r`, `team/r`, `r`. A
    secret may omit its random suffix and a task definition its revision. An Auto Scaling group's ARN ends in
    `autoScalingGroupName/NAME`.
    """
    fields = find_arn(arn)
    if fields is None:
        return frozenset()
    if fields.region not in ("", region) or (account and fields.account not in ("", account)):
        return frozenset()
    resource = fields.resource
    short_forms = {resource, f"{fields.account}:{resource}"}
    if typed := TYPED_RESOURCE.match(resource):
        short_forms.add(typed["name"])
        if typed["separator"] == "/":
            short_forms.add(resource.rsplit("/", 1)[-1])
    for pattern in (SECRET, TASK_DEFINITION, NAME_SUFFIX):
        if (name_match := pattern.fullmatch(resource)) is not None:
            short_forms.add(name_match.group(1))
    return frozenset(short_forms)


def is_same_resource(expected: str, actual: str, region: str, account: str | None) -> bool:
    """Return whether one value is an ARN and the other is a short form of it."""
    if expected.startswith("arn:") == actual.startswith("arn:"):
        # Between two ARNs, the only short form is a secret's ARN without its random suffix.
        return ":secretsmanager:" in expected and SECRET_SUFFIX.sub("", actual) == expected
    if expected.startswith("arn:"):
        arn = expected
        short = actual
    else:
        arn = actual
        short = expected
    return short in get_short_forms(normalize_log_group_arn(arn), region, account)
