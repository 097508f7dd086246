"""The scanner Lambda function. Each invocation scans one stack. Start at `scan_stack` in `run.py`."""
