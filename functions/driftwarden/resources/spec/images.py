"""Recognize an image that a template names by its SSM parameter, as in `resolve:ssm:/golden/ami`."""


def is_image_parameter(value: object) -> bool:
    """Return whether EC2 resolves the value itself. CloudFormation resolves one that is in braces."""
    return isinstance(value, str) and value.startswith("resolve:ssm:")
