"""Finds in CloudTrail who wrote a value. Alerts, rules, `explain` and plans all use this one lookup.

1. `operations.py` keeps the records that may have changed a setting.
2. `events.py` parses who made a request, and `resource_names.py` decides whether it was for the resource.
3. `effects.py` decides what the request did to the finding's property, using `written_values.py` and
   `queries.py`. `registrations.py` adds who created the revision that a value names.
4. `confirmation.py` turns those writes into an `Author`. `author_finder.py` runs all these steps.
"""
