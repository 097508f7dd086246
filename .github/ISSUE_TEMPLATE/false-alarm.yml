name: False alarm
description: Driftwarden reports a finding, but nobody edited the resource.
title: "False alarm: "
labels: [false-alarm]
body:
  - type: markdown
    attributes:
      value: |
        **This issue is public. Remove secrets before you paste.** Driftwarden masks the secrets that it recognizes, but it can miss one.
        It does not mask account ids, ARNs or resource names, and nothing masks the template that you paste.

        If Driftwarden printed a secret, do not open an issue. Follow this repository's security policy instead.
  - type: textarea
    id: what-happened
    attributes:
      label: Why is the finding wrong?
      description: Say when it appeared, and what you think set the live value.
      placeholder: It appeared right after a deploy. AWS returns the value in upper case.
    validations:
      required: true
  - type: textarea
    id: diagnostics
    attributes:
      label: Diagnostics
      description: Run `driftwarden drift STACK --format diagnostics`, and paste the output. It has no names, ids or values.
      render: text
    validations:
      required: true
  - type: textarea
    id: explain
    attributes:
      label: Output of explain (optional)
      description: Run `driftwarden explain ID --verbose` with the finding's id, and paste all of the output. It has names and values.
      render: text
  - type: textarea
    id: template
    attributes:
      label: Template (optional)
      description: Paste the resource from the stack's template, with the parameters that it uses. For cdkd, paste its entry in the state.
      render: yaml
  - type: input
    id: version
    attributes:
      label: Version of your deployment (optional)
      description: Give it only if it differs from the one in the diagnostics.
  - type: dropdown
    id: source
    attributes:
      label: What deploys the stack?
      options: [CloudFormation, CDK, SAM, cdkd, Another tool]
    validations:
      required: true
  - type: checkboxes
    id: secrets
    attributes:
      label: Secrets
      options:
        - label: I have read what I pasted, and it contains no secret.
          required: true
