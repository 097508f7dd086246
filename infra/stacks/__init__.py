"""The CloudFormation stacks of a deployment."""
