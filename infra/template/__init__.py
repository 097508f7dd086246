"""The single CloudFormation template, which deploys without the CDK. `make dist` builds it."""
