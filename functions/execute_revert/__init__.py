"""Lambda function that executes approved reverts."""
