"""Read live resources and convert the API responses to CloudFormation properties."""
