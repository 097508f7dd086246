"""The scanner Lambda function. Each invocation scans one stack. Start at `scan_stack` in `run.py`."""

from driftwarden.core.garbage_collection import collect_garbage_less_often

# `runtime` does this for every function, but only after most of the scanner's modules have been imported.
collect_garbage_less_often()
