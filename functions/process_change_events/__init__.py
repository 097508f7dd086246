"""Lambda function that rescans resources after CloudTrail write events."""
