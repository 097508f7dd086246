"""Sends what scans and discovery have stored.

`updates` compares the facts with what was sent, `policy` decides which messages are due, and `delivery`
publishes and records them. `alert` renders a message, and `sinks` has the destinations.
"""
