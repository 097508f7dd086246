- name: retention-of-zero-is-omitted
  why: FSx omits the retention if backups are off.
  resource:
    resourceType: AWS::FSx::FileSystem
    properties: {OntapConfiguration: {HAPairs: 1, AutomaticBackupRetentionDays: 0}}
    aws: {OntapConfiguration: {HAPairs: 1}}
  outcome: clean

- name: backups-turned-off
  why: So an omitted retention is an edit of any other.
  resource:
    resourceType: AWS::FSx::FileSystem
    properties: {OntapConfiguration: {HAPairs: 1, AutomaticBackupRetentionDays: 7}}
    aws: {OntapConfiguration: {HAPairs: 1}}
  outcome: drifted
  changed: [OntapConfiguration]
