"""Reads and writes the reports bucket. Start at `s3.py`.

`keys.py` has the bucket's layout, and `conditional.py` guards against concurrent writes. The content of an
object belongs to the package that stores it.
"""
