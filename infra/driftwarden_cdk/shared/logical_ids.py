"""Stable logical ids for L2 constructs."""

import aws_cdk as cdk
from constructs import Construct, IConstruct


def allocate_logical_id(scope: Construct, construct_id: str) -> str:
    """Return the logical id of an L1 resource at this path, which must not be in use yet.

    An L2 construct nests its resource one level deeper. The different id would make CloudFormation replace
    a resource that was deployed as an L1.
    """
    stack = cdk.Stack.of(scope)
    logical_id = stack.get_logical_id(cdk.CfnWaitConditionHandle(scope, construct_id))
    scope.node.try_remove_child(construct_id)
    return logical_id


def override_logical_id(construct: IConstruct, logical_id: str) -> None:
    """Set the logical id of an L2 construct's resource."""
    resource = construct.node.default_child
    if isinstance(resource, cdk.CfnResource):
        resource.override_logical_id(logical_id)
