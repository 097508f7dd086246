- name: bucket-policy-principal-unique-id
  why: Right after deploy the service may echo a role principal by its unique id; the recorded role in the same state has that id, so nothing changed.
  resource:
    resourceType: AWS::S3::BucketPolicy
    properties:
      Bucket: invoices-archive-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Read
          Effect: Allow
          Principal: {AWS: 'arn:aws:iam::111122223333:role/invoice-reader'}
          Action: s3:GetObject
          Resource: arn:aws:s3:::invoices-archive-7f2/*
    observedProperties:
      Bucket: invoices-archive-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Read
          Effect: Allow
          Principal: {AWS: 'arn:aws:iam::111122223333:role/invoice-reader'}
          Action: s3:GetObject
          Resource: arn:aws:s3:::invoices-archive-7f2/*
    aws:
      Bucket: invoices-archive-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Read
          Effect: Allow
          Principal: {AWS: AROAEXAMPLEREADER0001}
          Action: s3:GetObject
          Resource: arn:aws:s3:::invoices-archive-7f2/*
    siblings:
      ReaderRole:
        resourceType: AWS::IAM::Role
        physicalId: invoice-reader
        properties: {}
        attributes:
          Arn: arn:aws:iam::111122223333:role/invoice-reader
          RoleId: AROAEXAMPLEREADER0001
  outcome: clean

- name: bucket-policy-principal-orphaned-id
  why: The unique id does not belong to the recorded role (it was deleted and recreated), so the grant is orphaned and access is really broken. Folding
    every AROA id to 'same as the ARN' hides it.
  resource:
    resourceType: AWS::S3::BucketPolicy
    properties:
      Bucket: invoices-archive-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Read
          Effect: Allow
          Principal: {AWS: 'arn:aws:iam::111122223333:role/invoice-reader'}
          Action: s3:GetObject
          Resource: arn:aws:s3:::invoices-archive-7f2/*
    observedProperties:
      Bucket: invoices-archive-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Read
          Effect: Allow
          Principal: {AWS: 'arn:aws:iam::111122223333:role/invoice-reader'}
          Action: s3:GetObject
          Resource: arn:aws:s3:::invoices-archive-7f2/*
    aws:
      Bucket: invoices-archive-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Read
          Effect: Allow
          Principal: {AWS: AROAEXAMPLEGONE99999}
          Action: s3:GetObject
          Resource: arn:aws:s3:::invoices-archive-7f2/*
    siblings:
      ReaderRole:
        resourceType: AWS::IAM::Role
        physicalId: invoice-reader
        properties: {}
        attributes:
          Arn: arn:aws:iam::111122223333:role/invoice-reader
          RoleId: AROAEXAMPLEREADER0001
  outcome: drifted
  changed: [PolicyDocument]

- name: bucket-policy-oai-principal-spelling
  why: S3 rewrites a CloudFront origin access identity given by canonical user id into its ARN form.
  resource:
    resourceType: AWS::S3::BucketPolicy
    properties:
      Bucket: invoices-archive-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Read
          Effect: Allow
          Principal: {CanonicalUser: c0ffee00c0ffee00exampleoaicanonical}
          Action: s3:GetObject
          Resource: arn:aws:s3:::invoices-archive-7f2/*
    observedProperties:
      Bucket: invoices-archive-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Read
          Effect: Allow
          Principal: {CanonicalUser: c0ffee00c0ffee00exampleoaicanonical}
          Action: s3:GetObject
          Resource: arn:aws:s3:::invoices-archive-7f2/*
    aws:
      Bucket: invoices-archive-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Read
          Effect: Allow
          Principal:
            AWS: arn:aws:iam::cloudfront:user/CloudFront Origin Access Identity E2EXAMPLEOAI
          Action: s3:GetObject
          Resource: arn:aws:s3:::invoices-archive-7f2/*
    siblings:
      Oai:
        resourceType: AWS::CloudFront::CloudFrontOriginAccessIdentity
        physicalId: E2EXAMPLEOAI
        properties: {}
        attributes: {S3CanonicalUserId: c0ffee00c0ffee00exampleoaicanonical}
  outcome: clean

- name: s3-public-access-block-all-false
  why: An object whose every leaf is false is not 'trivially empty'; this bucket just lost its public access block.
  resource:
    resourceType: AWS::S3::Bucket
    properties: {BucketName: payslips-9c1}
    observedProperties:
      BucketName: payslips-9c1
      PublicAccessBlockConfiguration:
        BlockPublicAcls: true
        BlockPublicPolicy: true
        IgnorePublicAcls: true
        RestrictPublicBuckets: true
    aws:
      BucketName: payslips-9c1
      PublicAccessBlockConfiguration:
        BlockPublicAcls: false
        BlockPublicPolicy: false
        IgnorePublicAcls: false
        RestrictPublicBuckets: false
  outcome: drifted
  changed: [PublicAccessBlockConfiguration]

- name: null-element-in-live-list
  why: Some reads carry bare nulls inside lists; they mean nothing, must not crash tag sorting, and must be stripped before a revert patch.
  resource:
    resourceType: AWS::S3::Bucket
    properties: {BucketName: media-4, Tags: [{Key: Env, Value: dev}]}
    observedProperties: {BucketName: media-4, Tags: [{Key: Env, Value: dev}]}
    aws: {BucketName: media-4, Tags: [{Key: Env, Value: dev}, null]}
  outcome: clean

- name: s3-lifecycle-order-and-prefix
  why: S3 reorders lifecycle rules, and returns an empty prefix for a rule without one.
  resource:
    resourceType: AWS::S3::Bucket
    properties:
      BucketName: b
      LifecycleConfiguration:
        Rules:
        - {Id: x, Status: Enabled, ExpirationInDays: 30}
        - {Id: y, Status: Enabled, Prefix: tmp/, ExpirationInDays: 3}
    aws:
      BucketName: b
      LifecycleConfiguration:
        Rules:
        - {Id: y, Status: Enabled, Prefix: tmp/, ExpirationInDays: 3}
        - {Id: x, Status: Enabled, Prefix: '', ExpirationInDays: 30}
        TransitionDefaultMinimumObjectSize: all_storage_classes_128K
      BucketEncryption:
        ServerSideEncryptionConfiguration:
        - BucketKeyEnabled: false
          ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}
      OwnershipControls: {Rules: [{ObjectOwnership: BucketOwnerEnforced}]}
      PublicAccessBlockConfiguration:
        BlockPublicAcls: true
        BlockPublicPolicy: true
        IgnorePublicAcls: true
        RestrictPublicBuckets: true
  outcome: clean

- name: s3-filter-names-capitalised
  why: S3 answers the two fixed names Prefix and Suffix with a capital, in its own order.
  resource:
    resourceType: AWS::S3::Bucket
    properties:
      BucketName: uploads-7f2
      NotificationConfiguration:
        LambdaConfigurations:
        - Event: s3:ObjectCreated:*
          Function: arn:aws:lambda:eu-west-1:111122223333:function:consume
          Filter:
            S3Key:
              Rules: [{Name: suffix, Value: .jpg}, {Name: prefix, Value: in/}]
    aws:
      BucketName: uploads-7f2
      NotificationConfiguration:
        LambdaConfigurations:
        - Event: s3:ObjectCreated:*
          Function: arn:aws:lambda:eu-west-1:111122223333:function:consume
          Filter:
            S3Key:
              Rules: [{Name: Prefix, Value: in/}, {Name: Suffix, Value: .jpg}]
  outcome: clean

- name: s3-filter-value-case
  why: 'Keys are case-sensitive: another suffix.'
  resource:
    resourceType: AWS::S3::Bucket
    properties:
      BucketName: uploads-7f2
      NotificationConfiguration:
        LambdaConfigurations:
        - Event: s3:ObjectCreated:*
          Function: arn:aws:lambda:eu-west-1:111122223333:function:consume
          Filter:
            S3Key:
              Rules: [{Name: suffix, Value: .jpg}, {Name: prefix, Value: in/}]
    aws:
      BucketName: uploads-7f2
      NotificationConfiguration:
        LambdaConfigurations:
        - Event: s3:ObjectCreated:*
          Function: arn:aws:lambda:eu-west-1:111122223333:function:consume
          Filter:
            S3Key:
              Rules: [{Name: Prefix, Value: in/}, {Name: Suffix, Value: .JPG}]
  outcome: drifted
  changed: [NotificationConfiguration]

- name: s3-replication-empty-filter-back
  why: An empty replication filter is the same as an empty prefix.
  resource:
    resourceType: AWS::S3::Bucket
    properties:
      BucketName: src-7f2
      VersioningConfiguration: {Status: Enabled}
      ReplicationConfiguration:
        Role: arn:aws:iam::111122223333:role/stream-role
        Rules:
        - Id: all
          Status: Enabled
          Priority: 0
          DeleteMarkerReplication: {Status: Disabled}
          Filter: {}
          Destination: {Bucket: 'arn:aws:s3:::dst-7f2'}
    observedProperties:
      BucketName: src-7f2
      VersioningConfiguration: {Status: Enabled}
      ReplicationConfiguration:
        Role: arn:aws:iam::111122223333:role/stream-role
        Rules:
        - Id: all
          Status: Enabled
          Priority: 0
          DeleteMarkerReplication: {Status: Disabled}
          Filter: {}
          Destination: {Bucket: 'arn:aws:s3:::dst-7f2'}
    aws:
      BucketName: src-7f2
      VersioningConfiguration: {Status: Enabled}
      ReplicationConfiguration:
        Role: arn:aws:iam::111122223333:role/stream-role
        Rules:
        - Id: all
          Status: Enabled
          Priority: 0
          DeleteMarkerReplication: {Status: Disabled}
          Filter: {Prefix: ''}
          Destination: {Bucket: 'arn:aws:s3:::dst-7f2'}
  outcome: clean

- name: s3-replication-narrowed
  why: Only a part is replicated now.
  resource:
    resourceType: AWS::S3::Bucket
    properties:
      BucketName: src-7f2
      VersioningConfiguration: {Status: Enabled}
      ReplicationConfiguration:
        Role: arn:aws:iam::111122223333:role/stream-role
        Rules:
        - Id: all
          Status: Enabled
          Priority: 0
          DeleteMarkerReplication: {Status: Disabled}
          Filter: {Prefix: ''}
          Destination: {Bucket: 'arn:aws:s3:::dst-7f2'}
    aws:
      BucketName: src-7f2
      VersioningConfiguration: {Status: Enabled}
      ReplicationConfiguration:
        Role: arn:aws:iam::111122223333:role/stream-role
        Rules:
        - Id: all
          Status: Enabled
          Priority: 0
          DeleteMarkerReplication: {Status: Disabled}
          Filter: {Prefix: public/}
          Destination: {Bucket: 'arn:aws:s3:::dst-7f2'}
  outcome: drifted
  changed: [ReplicationConfiguration]

- name: bucket-policy-statement-added-without-capture
  why: A statement was added by hand, and there is no capture.
  resource:
    resourceType: AWS::S3::BucketPolicy
    properties:
      Bucket: audit-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Trail
          Effect: Allow
          Principal: {Service: cloudtrail.amazonaws.com}
          Action: s3:GetBucketAcl
          Resource: arn:aws:s3:::audit-7f2
    aws:
      Bucket: audit-7f2
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Sid: Trail
          Effect: Allow
          Principal: {Service: cloudtrail.amazonaws.com}
          Action: s3:GetBucketAcl
          Resource: arn:aws:s3:::audit-7f2
        - Sid: AWSLogDeliveryWriteRogue
          Effect: Allow
          Principal: {Service: delivery.logs.amazonaws.com}
          Action: s3:*
          Resource: arn:aws:s3:::audit-7f2/*
          Condition: {StringEquals: {'aws:SourceAccount': '999999999999'}}
  outcome: drifted
  changed: [PolicyDocument]

- name: ssec-blocked-by-aws
  why: AWS turned this on for existing buckets.
  resource:
    resourceType: AWS::S3::Bucket
    physicalId: shop-receipts
    properties:
      BucketName: shop-receipts
      BucketEncryption:
        ServerSideEncryptionConfiguration: [{ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}}]
    observedProperties:
      BucketName: shop-receipts
      BucketEncryption:
        ServerSideEncryptionConfiguration:
        - ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}
          BucketKeyEnabled: false
    aws:
      BucketName: shop-receipts
      BucketEncryption:
        ServerSideEncryptionConfiguration:
        - ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}
          BucketKeyEnabled: false
          BlockedEncryptionTypes: {EncryptionType: [SSE-C]}
  outcome: clean

- name: ssec-allowed-again
  why: What ransomware needs first.
  resource:
    resourceType: AWS::S3::Bucket
    physicalId: shop-receipts
    properties:
      BucketName: shop-receipts
      BucketEncryption:
        ServerSideEncryptionConfiguration: [{ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}}]
    observedProperties:
      BucketName: shop-receipts
      BucketEncryption:
        ServerSideEncryptionConfiguration:
        - ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}
          BucketKeyEnabled: false
          BlockedEncryptionTypes: {EncryptionType: [SSE-C]}
    aws:
      BucketName: shop-receipts
      BucketEncryption:
        ServerSideEncryptionConfiguration:
        - ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}
          BucketKeyEnabled: false
          BlockedEncryptionTypes: {EncryptionType: [NONE]}
  outcome: drifted
  changed: [BucketEncryption]

- name: events-as-declared
  why: The custom resource switched them on.
  resource:
    resourceType: AWS::S3::Bucket
    physicalId: shop-uploads
    properties: {BucketName: shop-uploads}
    observedProperties:
      BucketName: shop-uploads
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: false}}
    aws:
      BucketName: shop-uploads
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: true}}
    siblings:
      Notify:
        resourceType: Custom::S3BucketNotifications
        physicalId: n
        properties:
          BucketName: shop-uploads
          Managed: true
          NotificationConfiguration: {EventBridgeConfiguration: {}}
        attributes: {}
  outcome: clean

- name: events-switched-off
  why: Declared events are no longer sent.
  resource:
    resourceType: AWS::S3::Bucket
    physicalId: shop-uploads
    properties: {BucketName: shop-uploads}
    observedProperties:
      BucketName: shop-uploads
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: false}}
    aws:
      BucketName: shop-uploads
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: false}}
    siblings:
      Notify:
        resourceType: Custom::S3BucketNotifications
        physicalId: n
        properties:
          BucketName: shop-uploads
          Managed: true
          NotificationConfiguration: {EventBridgeConfiguration: {}}
        attributes: {}
  outcome: drifted
  changed: [NotificationConfiguration]

- name: backup-turns-on-events
  why: The stack's continuous backup of this bucket needs EventBridge delivery.
  resource:
    resourceType: AWS::S3::Bucket
    physicalId: till-receipts
    properties:
      BucketName: till-receipts
      VersioningConfiguration: {Status: Enabled}
    observedProperties:
      BucketName: till-receipts
      VersioningConfiguration: {Status: Enabled}
      NotificationConfiguration: {}
    aws:
      BucketName: till-receipts
      VersioningConfiguration: {Status: Enabled}
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: true}}
    siblings:
      Plan:
        resourceType: AWS::Backup::BackupPlan
        physicalId: plan-1
        properties:
          BackupPlan:
            BackupPlanName: till
            BackupPlanRule:
            - RuleName: always
              TargetBackupVault: till
              EnableContinuousBackup: true
              Lifecycle: {DeleteAfterDays: 35}
        attributes: {}
      Selection:
        resourceType: AWS::Backup::BackupSelection
        physicalId: sel-1_plan-1
        properties:
          BackupPlanId: plan-1
          BackupSelection:
            SelectionName: till
            IamRoleArn: arn:aws:iam::111122223333:role/backup
            Resources: ['arn:aws:s3:::till-receipts']
        attributes: {}
  outcome: clean

- name: declared-events
  why: As declared.
  resource:
    resourceType: AWS::S3::Bucket
    physicalId: till-receipts
    properties:
      BucketName: till-receipts
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: true}}
    observedProperties:
      BucketName: till-receipts
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: true}}
    aws:
      BucketName: till-receipts
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: true}}
  outcome: clean

- name: declared-events-off
  why: Delivery was switched off.
  resource:
    resourceType: AWS::S3::Bucket
    physicalId: till-receipts
    properties:
      BucketName: till-receipts
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: true}}
    observedProperties:
      BucketName: till-receipts
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: true}}
    aws: {BucketName: till-receipts, NotificationConfiguration: {}}
  outcome: drifted
  changed: [NotificationConfiguration]

- name: public-block-off
  why: Public policies allowed.
  resource:
    resourceType: AWS::S3::Bucket
    physicalId: shop-receipts
    properties: {BucketName: shop-receipts}
    aws:
      BucketName: shop-receipts
      PublicAccessBlockConfiguration:
        BlockPublicAcls: true
        BlockPublicPolicy: false
        IgnorePublicAcls: true
        RestrictPublicBuckets: true
  outcome: clean
  undeclared: [PublicAccessBlockConfiguration]

- name: trigger-event-changed
  why: The declared trigger no longer fires on uploads.
  resource:
    resourceType: AWS::S3::Bucket
    physicalId: shop-receipts
    properties: {BucketName: shop-receipts}
    observedProperties:
      BucketName: shop-receipts
      NotificationConfiguration: {EventBridgeConfiguration: {EventBridgeEnabled: false}}
    aws:
      BucketName: shop-receipts
      NotificationConfiguration:
        EventBridgeConfiguration: {EventBridgeEnabled: false}
        LambdaConfigurations:
        - Id: n1
          Event: s3:ObjectRestore:Post
          Function: arn:aws:lambda:eu-west-1:111122223333:function:quote
    siblings:
      Notify:
        resourceType: Custom::S3BucketNotifications
        physicalId: n
        properties:
          BucketName: shop-receipts
          Managed: true
          NotificationConfiguration:
            LambdaFunctionConfigurations:
            - Events: ['s3:ObjectCreated:*']
              LambdaFunctionArn: arn:aws:lambda:eu-west-1:111122223333:function:quote
        attributes: {}
  outcome: drifted
  changed: [NotificationConfiguration]

- name: effect-case
  why: S3 capitalizes the effect.
  source: https://github.com/go-to-k/cdkd/blob/main/docs/design/6852-drift-normalization-rules.md
  resource:
    resourceType: AWS::S3::BucketPolicy
    physicalId: thing
    properties:
      Bucket: files
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Effect: allow
          Principal: {AWS: 'arn:aws:iam::111122223333:root'}
          Action: s3:GetObject
          Resource: arn:aws:s3:::files/*
    aws:
      Bucket: files
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Effect: Allow
          Principal: {AWS: 'arn:aws:iam::111122223333:root'}
          Action: s3:GetObject
          Resource: arn:aws:s3:::files/*
  outcome: clean

- name: effect-changed
  why: The effect differs in more than its letter case.
  source: https://github.com/go-to-k/cdkd/blob/main/docs/design/6852-drift-normalization-rules.md
  resource:
    resourceType: AWS::S3::BucketPolicy
    physicalId: thing
    properties:
      Bucket: files
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Effect: deny
          Principal: {AWS: 'arn:aws:iam::111122223333:root'}
          Action: s3:GetObject
          Resource: arn:aws:s3:::files/*
    aws:
      Bucket: files
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
        - Effect: Allow
          Principal: {AWS: 'arn:aws:iam::111122223333:root'}
          Action: s3:GetObject
          Resource: arn:aws:s3:::files/*
  outcome: drifted
  changed: [PolicyDocument]

- name: bucket-alias-replaced-by-key
  why: The service returns an alias as it was sent, so a key in its place is an edit.
  resource:
    resourceType: AWS::S3::Bucket
    properties: {BucketEncryption: {ServerSideEncryptionConfiguration: [{ServerSideEncryptionByDefault: {KMSMasterKeyID: alias/aws/s3}}]}}
    aws: {BucketEncryption: {ServerSideEncryptionConfiguration: [{ServerSideEncryptionByDefault: {KMSMasterKeyID: 1234abcd-12ab-34cd-56ef-1234567890ab}}]}}
  outcome: drifted
  changed: [BucketEncryption]
