"""Lambda function that requests approval of a plan and publishes the outcome."""
