name: Diagnostics
description: You scanned your stacks with `--format diagnostics`. Every result helps, also one without a problem.
title: "Diagnostics: "
labels: [diagnostics]
body:
  - type: textarea
    id: diagnostics
    attributes:
      label: Diagnostics
      description: Run `driftwarden drift --all --format diagnostics`, and paste the output. It has no names, ids or values.
      render: text
    validations:
      required: true
  - type: textarea
    id: wrong
    attributes:
      label: Which lines look wrong? (optional)
      description: For example, name the findings that nobody caused. This issue is public, so leave out names and values.
