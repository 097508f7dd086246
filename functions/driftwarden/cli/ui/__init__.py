"""The server of `driftwarden ui`. Start at `app.py`, which has the URLs.

`lists.py`, `edits.py` and `plans.py` handle them, with the data in `workspace.py`. `server.py` serves the
pages, and `guard.py` decides who may use them.
"""
