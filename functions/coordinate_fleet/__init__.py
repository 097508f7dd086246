"""Lambda function that discovers a fleet's stacks, summarizes their scans and sends their alerts."""
