"""Lambda function that plans a revert and verifies its result."""
