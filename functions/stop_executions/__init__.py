"""Lambda function that stops executions before CloudFormation deletes their state machines."""
