"""Lambda function that discovers a fleet's stacks before a run and summarizes the scans after it."""
