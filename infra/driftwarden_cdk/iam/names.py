"""Match the physical names that CloudFormation generates."""

from typing import Final

KEPT_CHARS: Final = 24


def build_name_pattern(prefix: str) -> str:
    """Return an IAM pattern for generated names that start with `prefix`, such as `{stack name}-`.

    CloudFormation shortens both the stack name and the logical id to fit a name's length limit. Functions,
    roles and rules keep 25 characters of the stack name, and buckets, whose limit is one lower, at least 24
    (https://github.com/convox/rack/issues/2297).
    """
    return f"{prefix[:KEPT_CHARS]}*"
