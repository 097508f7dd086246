"""Discovery, ownership and reporting for stacks across many accounts.

Each run of a fleet goes through these modules:

1. `discovery/sources.py` and `discovery/listing.py` list the stacks of each account.
2. `discovery/comparison.py` compares them with the stored inventory.
3. `discovery/marks.py` reads event history, to find the stacks that need a scan.
4. `report/` turns the stored scan results into a report and its page.

The commands use `deployment/` to find a deployment and read its results.
"""
