"""Discovers the stacks of many accounts and their owners, and selects those that need a scan.

Each run of a fleet goes through these modules:

1. `discovery/definition.py` and `discovery/listing.py` list the stacks of each account.
2. `discovery/comparison.py` compares them with the stored inventory.
3. `discovery/marks.py` reads event history, to find the stacks that need a scan.
"""
