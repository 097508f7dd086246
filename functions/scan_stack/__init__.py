"""The scanner Lambda function. Each invocation scans one stack; `run` has the sequence of steps."""
