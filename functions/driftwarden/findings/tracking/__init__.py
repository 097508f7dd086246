"""Works out each finding's next state from a scan.

Start at `transitions.py`.
"""
