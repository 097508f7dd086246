"""Works out each finding's next state from a scan.

For example, a scan reports an open port that the history lacks, so a finding opens. A later scan reads the
security group without that port, so the finding closes. Start at `transitions.py`.
"""
