"""Lambda function that records the decision on a plan."""
