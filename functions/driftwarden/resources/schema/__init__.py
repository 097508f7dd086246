"""Property metadata extracted from the CloudFormation registry schemas.

Covers read-only, write-only, create-only and required properties, list ordering, defaults and limits.
"""
