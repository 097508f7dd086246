"""Lays out the status and the history of all stacks. The pages in S3 and `driftwarden ui` share these views.

Start at `status.py`. The templates are in `reports/templates/`.
"""
