"""Discovery, ownership and reporting for stacks across many accounts.

Each run of a fleet goes through these modules:

1. `sources` and `listing` list the stacks of each account.
2. `discovery` compares them with the stored `inventory`.
3. `marks` reads event history, to find the stacks that need a scan.
4. `collect` and `rows` turn the stored scan results into a `report`, which `page` renders.

The commands use `deployment`, `watched` and `status` to find a deployment and read its results.
"""
