- name: build-logs-off
  why: Build logs, on by default, are switched off.
  resource:
    resourceType: AWS::CodeBuild::Project
    physicalId: ship
    properties: {Name: ship, LogsConfig: {S3Logs: {Status: DISABLED}}}
    aws:
      Name: ship
      LogsConfig: {S3Logs: {Status: DISABLED}, CloudWatchLogs: {Status: DISABLED}}
  outcome: clean
  undeclared: [LogsConfig]

- name: project-alias-replaced-by-key
  why: The service returns an alias as it was sent, so a key in its place is an edit.
  resource:
    resourceType: AWS::CodeBuild::Project
    properties: {EncryptionKey: alias/builds}
    aws: {EncryptionKey: 1234abcd-12ab-34cd-56ef-1234567890ab}
  outcome: drifted
  changed: [EncryptionKey]
