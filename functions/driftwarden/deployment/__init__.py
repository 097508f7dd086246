"""Finds an installed Driftwarden, says which stacks it watches, and invokes its scanners.

Start at `lookup.py`. The CDK app that creates a deployment is in `infra/`.
"""
