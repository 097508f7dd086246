"""What the other stacks of an account declare, in cdkd and in CloudFormation. Start at `lookup.py`.

Suppose that a role has a policy that its stack does not declare. That is no manual edit if another stack's
`AWS::IAM::Policy` attaches it. An "ownership check" looks for such a resource.
"""
