"""Discovery, ownership and reporting for stacks across many accounts."""
