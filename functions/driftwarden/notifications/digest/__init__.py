"""The daily digest: one message with the changes that needed no immediate alert, and what is still open.

For example, a job changes a queue's timeout every hour. Only its first edit alerts, and the digest has one
line for the rest. Deliveries add such changes to a queue in S3 (`queue.py`). Once a day, the `send_digest`
function groups them (`lines.py`), adds what keeps Driftwarden from scanning or delivering (`problems.py`),
builds the message (`document.py`) and records who has received it (`state.py`).
"""
