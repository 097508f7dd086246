"""The scanner Lambda function. Each invocation scans one stack."""
