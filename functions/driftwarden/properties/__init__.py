"""How each property is compared. `compare` and `severity` both use this package.

`rules/` looks up what `resources` declares for a path. `canonical/` converts policies, tags, ARNs and other
values to one form.
"""
