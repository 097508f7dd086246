"""The daily digest, which has the changes that needed no alert. Senders add them to `queue.py`."""
