"""Maps CloudTrail write events to the resources of watched stacks."""
