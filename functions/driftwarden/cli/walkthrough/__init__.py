"""`--interactive`: shows one edit at a time, and runs the command that the user chooses for it.

The walk-through changes nothing itself, and imports no command. It builds the command lines that alerts also
print, and passes them to the root command. Each response therefore has its usual preview and confirmation.

Modules:
    items: The findings of `drift` and `status`, in one form.
    responses: What the user can choose for a finding, and the command line of each choice.
    run: The prompts and the summary.
"""
