"""Finds in CloudTrail who may have changed a resource, and whether that confirms a role as the author.

1. `operations.py` keeps the records that may have changed a setting.
2. `events.py` parses who made the request, and for which resource.
3. `effects.py` decides what the request did to the finding's property, using `resource_names.py`,
   `written_values.py` and `queries.py`. `certainty.py` rates the request for display.
4. `attributor.py` names the likeliest author, for alerts. `confirmation.py` applies the stricter test that is
   needed before an author can make a finding ignored or routine, and `author_finder.py` reads its input.
"""
