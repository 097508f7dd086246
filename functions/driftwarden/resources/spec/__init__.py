"""The classes and helpers for declaring resource types. Start with `types.py` and `prop.py`.

Declarations use these terms:

- declared: A value in the template.
- captured: A value that cdkd read from AWS after a deploy. CloudFormation stacks have no capture.
- baseline: The captured properties if there are any, and otherwise the declared ones.
- live, actual: The value that AWS has now.
- desired: The value that a revert writes.
- main call: The first request that reads a resource. Its result has the path `main`.
- sibling: Another resource of the stack, such as an `AWS::IAM::Policy` that adds a policy to a role.
- child: Something that is attached to a resource and is not one of its properties, such as a KMS grant.
- gap: A part of a resource that a scan reports as not compared.
"""
