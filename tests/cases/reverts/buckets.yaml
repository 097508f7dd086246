- name: logs-sent-to-a-bucket-with-grants
  why: A target bucket without ACLs rejects the grants that were set for another target.
  source: behavioral/s3/check_s3_oc_default_bucket_as_log_target_rejects_target_grants.py
  <<: &bucket {resourceType: "AWS::S3::Bucket", physicalId: shop}
  properties: {LoggingConfiguration: {DestinationBucketName: logs, LogFilePrefix: shop/}}
  responses:
    GetBucketLogging: {LoggingEnabled: &logging {TargetBucket: logs, TargetPrefix: shop/}}
  edit:
    GetBucketLogging.LoggingEnabled.TargetBucket: other
    GetBucketLogging.LoggingEnabled.TargetGrants: [{Grantee: {Type: CanonicalUser, ID: abc}, Permission: READ}]
  options: ["--only=It:LoggingConfiguration"]
  requests:
    - PutBucketLogging:
        <<: &shop {Bucket: shop, ExpectedBucketOwner: "123456789012"}
        BucketLoggingStatus: {LoggingEnabled: *logging}

- name: bucket-key-replaced-managed-encryption
  why: S3 rejects a KMS key beside the algorithm AES256.
  source: wire/s3/cors-and-default-encryption.json
  <<: *bucket
  properties:
    BucketEncryption: {ServerSideEncryptionConfiguration: [{ServerSideEncryptionByDefault: {SSEAlgorithm: AES256}}]}
  responses:
    GetBucketEncryption:
      ServerSideEncryptionConfiguration: &managed {Rules: [{ApplyServerSideEncryptionByDefault: {SSEAlgorithm: AES256}}]}
  edit:
    GetBucketEncryption.ServerSideEncryptionConfiguration.Rules.0.ApplyServerSideEncryptionByDefault:
      {SSEAlgorithm: "aws:kms", KMSMasterKeyID: alias/shop}
  options: ["--only=It:BucketEncryption"]
  requests:
    - PutBucketEncryption: {<<: *shop, ServerSideEncryptionConfiguration: *managed}

- name: log-key-format-changed
  why: S3 rejects a simple prefix beside a partitioned one.
  source: behavioral/s3/check_s3_logging_partitioned_and_simple_prefix_together_rejected.py
  <<: *bucket
  properties:
    LoggingConfiguration:
      DestinationBucketName: logs
      LogFilePrefix: shop/
      TargetObjectKeyFormat: &format {PartitionedPrefix: {PartitionDateSource: EventTime}}
  responses:
    GetBucketLogging: {LoggingEnabled: &partitioned {<<: *logging, TargetObjectKeyFormat: *format}}
  edit: {GetBucketLogging.LoggingEnabled.TargetObjectKeyFormat: {SimplePrefix: {}}}
  options: ["--only=It:LoggingConfiguration"]
  requests:
    - PutBucketLogging: {<<: *shop, BucketLoggingStatus: {LoggingEnabled: *partitioned}}

- name: default-storage-class-changed
  why: No request deletes the default class, so the revert sets the initial one.
  <<: *bucket
  properties: {}
  responses:
    GetBucketDefaultStorageClass: {DefaultStorageClassConfiguration: &standard {DefaultStorageClass: STANDARD}}
  edit:
    GetBucketDefaultStorageClass.DefaultStorageClassConfiguration.DefaultStorageClass: INTELLIGENT_TIERING
  options: ["--only=It:DefaultStorageClass"]
  requests:
    - PutBucketDefaultStorageClass: {<<: *shop, DefaultStorageClassConfiguration: *standard}

- name: default-retention-added
  why: S3 gives a bucket with Object Lock no default retention.
  source: wire/s3/object-lock-governance-retention-and-legal-holds.json
  <<: *bucket
  properties: {ObjectLockEnabled: true}
  responses:
    GetBucketVersioning: {Status: Enabled}
    GetObjectLockConfiguration: {ObjectLockConfiguration: &locked {ObjectLockEnabled: Enabled}}
  edit:
    GetObjectLockConfiguration.ObjectLockConfiguration.Rule: {DefaultRetention: {Mode: GOVERNANCE, Days: 1}}
  options: ["--only=It:ObjectLockConfiguration.Rule"]
  requests:
    - PutObjectLockConfiguration: {<<: *shop, ObjectLockConfiguration: *locked}

- name: delete-marker-expiry-removed
  why: S3 returns this field, although the schema calls it write-only.
  source: behavioral/cloudformation__s3/check_cfn_s3_bucket_lifecycle_expired_object_delete_marker_is_write_only_to_drift.py
  <<: *bucket
  properties:
    LifecycleConfiguration: {Rules: [{Id: tidy, Status: Enabled, ExpiredObjectDeleteMarker: true}]}
  responses:
    GetBucketLifecycleConfiguration:
      Rules: &tidy [{ID: tidy, Status: Enabled, Filter: {}, Expiration: {ExpiredObjectDeleteMarker: true}}]
  edit:
    GetBucketLifecycleConfiguration.Rules.0.Expiration: null
  options: ["--only=It:LifecycleConfiguration"]
  requests:
    - PutBucketLifecycleConfiguration: {<<: *shop, LifecycleConfiguration: {Rules: *tidy}}
