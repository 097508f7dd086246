"""The single CloudFormation template, which deploys without the CDK. `make template` builds it."""
