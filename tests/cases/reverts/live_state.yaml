- &key
  name: rotation-of-disabled-key
  why: A disabled key rejects rotation changes.
  source: behavioral/kms/check_automatic_rotation_schedule_computed_server_side.py
  resourceType: AWS::KMS::Key
  physicalId: "1111"
  properties: {EnableKeyRotation: true, Enabled: true}
  responses:
    DescribeKey: {KeyMetadata: {KeyId: "1111", Enabled: true, KeySpec: SYMMETRIC_DEFAULT, Origin: AWS_KMS}}
    GetKeyRotationStatus: {KeyRotationEnabled: true}
  edit: {DescribeKey.KeyMetadata.Enabled: false, GetKeyRotationStatus.KeyRotationEnabled: false}
  options: [--only, "It:EnableKeyRotation"]
  requests: []
  says: the key stays disabled
  status: 2

- <<: *key
  name: rotation-of-key-that-is-enabled-again
  options: [--only, "It:EnableKeyRotation", --only, "It:Enabled"]
  requests:
    - EnableKey: {KeyId: "1111"}
    - EnableKeyRotation: {KeyId: "1111"}
  says: 1 reverted
  status: 0

- name: trust-store-of-verifying-listener
  why: The mode verify needs a trust store.
  source: https://docs.aws.amazon.com/elasticloadbalancing/latest/APIReference/API_MutualAuthenticationAttributes.html
  resourceType: AWS::ElasticLoadBalancingV2::Listener
  physicalId: &listener arn:aws:elasticloadbalancing:us-east-1:123456789012:listener/app/web/1111/2222
  properties: {Port: 443, Protocol: HTTPS}
  responses:
    DescribeListeners:
      Listeners: [{ListenerArn: *listener, Port: 443, Protocol: HTTPS, MutualAuthentication: {Mode: "off"}}]
  edit:
    DescribeListeners.Listeners.0.MutualAuthentication:
      {Mode: verify, TrustStoreArn: "arn:aws:elasticloadbalancing:us-east-1:123456789012:truststore/own/1"}
  requests: []
  says: without a trust store
  status: 2

- name: task-definition-deregistered
  why: UpdateService rejects an inactive revision.
  source: wire/ecs/ecsdep-traj-update-service-revision-mistakes.json
  resourceType: AWS::ECS::Service
  physicalId: &arn arn:aws:ecs:us-east-1:123456789012:service/shop/web
  properties: {Cluster: shop, TaskDefinition: &revision "arn:aws:ecs:us-east-1:123456789012:task-definition/web:1"}
  responses:
    DescribeServices:
      services:
        - {serviceName: web, serviceArn: *arn, clusterArn: shop, status: ACTIVE, taskDefinition: *revision}
    DescribeTaskDefinition: {taskDefinition: {status: ACTIVE}}
  edit:
    DescribeServices.services.0.taskDefinition: arn:aws:ecs:us-east-1:123456789012:task-definition/web:2
    DescribeTaskDefinition.taskDefinition.status: INACTIVE
  requests: []
  says: the expected task definition was deregistered
  status: 2

- &database
  name: database-stopped
  why: A stopped instance rejects ModifyDBInstance.
  source: behavioral/rds/check_stop_db_instance_double_stop_and_modify_while_stopped_rejected.py
  resourceType: AWS::RDS::DBInstance
  physicalId: db
  properties: {DeletionProtection: true, EnableCloudwatchLogsExports: [upgrade], MaxAllocatedStorage: 50}
  responses:
    DescribeDBInstances:
      DBInstances:
        - DBInstanceIdentifier: db
          DBInstanceStatus: available
          DeletionProtection: true
          EnabledCloudwatchLogsExports: [upgrade]
          AllocatedStorage: 30
          MaxAllocatedStorage: 50
  edit:
    DescribeDBInstances.DBInstances.0.DBInstanceStatus: stopped
    DescribeDBInstances.DBInstances.0.DeletionProtection: false
    DescribeDBInstances.DBInstances.0.EnabledCloudwatchLogsExports: []
  requests: []
  says: Start it, and revert again
  status: 2

- <<: *database
  name: storage-grown-beyond-expected-limit
  why: The limit cannot be below the allocation.
  source: https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/USER_PIOPS.Autoscaling.html
  edit:
    DescribeDBInstances.DBInstances.0.AllocatedStorage: 80
    DescribeDBInstances.DBInstances.0.MaxAllocatedStorage: 500
  says: the storage has grown beyond the expected MaxAllocatedStorage

- name: schedule-end-date-has-passed
  why: An end date in the past is rejected.
  source: behavioral/scheduler/check_events_scheduler_semantics_update_to_a_past_end_date_rejected_and_the_series_keeps_firing.py
  resourceType: AWS::Scheduler::Schedule
  physicalId: nightly
  properties: {ScheduleExpression: rate(1 day), EndDate: &end "2020-01-01T00:00:00.000Z"}
  responses:
    GetSchedule: {Name: nightly, ScheduleExpression: rate(1 day), EndDate: *end}
  edit: {GetSchedule.EndDate: "2999-01-01T00:00:00.000Z"}
  requests: []
  says: EndDate would be in the past
  status: 2

- name: bucket-tags-under-abac
  why: With ABAC, S3 accepts only TagResource and UntagResource.
  source: behavioral/s3/check_put_bucket_tagging_rejected_while_bucket_abac_is_enabled.py
  resourceType: AWS::S3::Bucket
  physicalId: assets
  properties: {AbacStatus: Enabled, Tags: [&team {Key: team, Value: shop}]}
  responses: &bucket
    GetBucketAbac: {AbacStatus: {Status: Enabled}}
    GetBucketTagging: {TagSet: [*team]}
    GetBucketOwnershipControls: {OwnershipControls: &enforced {Rules: [{ObjectOwnership: BucketOwnerEnforced}]}}
    GetBucketAcl: {Owner: &owner {ID: owner}, Grants: [&own {Grantee: {Type: CanonicalUser, ID: owner}, Permission: FULL_CONTROL}]}
    GetBucketPolicy: NoSuchBucketPolicy
    GetPublicAccessBlock:
      PublicAccessBlockConfiguration:
        {BlockPublicAcls: true, BlockPublicPolicy: true, IgnorePublicAcls: true, RestrictPublicBuckets: true}
  edit: {GetBucketTagging.TagSet: [{Key: team, Value: other}, {Key: extra, Value: x}]}
  requests:
    - UntagResource: {AccountId: "123456789012", ResourceArn: "arn:aws:s3:::assets", TagKeys: [extra]}
    - TagResource: {AccountId: "123456789012", ResourceArn: "arn:aws:s3:::assets", Tags: [*team]}

- &acl
  name: bucket-made-public-by-acl
  why: ACLs cannot be disabled while they have a grant, so the grant is removed first.
  source: behavioral/s3/check_s3_oc_switch_to_enforced_rejected_while_the_bucket_acl_grants_log_delivery.py
  resourceType: AWS::S3::Bucket
  physicalId: assets
  properties: {AbacStatus: Enabled, Tags: [*team], OwnershipControls: *enforced}
  responses: *bucket
  edit:
    GetBucketOwnershipControls.OwnershipControls.Rules.0.ObjectOwnership: ObjectWriter
    GetBucketAcl.Grants:
      - *own
      - {Grantee: {Type: Group, URI: "http://acs.amazonaws.com/groups/global/AllUsers"}, Permission: READ}
  requests:
    - PutBucketAcl:
        {Bucket: assets, ExpectedBucketOwner: "123456789012", AccessControlPolicy: {Owner: *owner, Grants: [*own]}}
    - PutBucketOwnershipControls: {Bucket: assets, ExpectedBucketOwner: "123456789012", OwnershipControls: *enforced}

- <<: *acl
  name: bucket-ownership-selected-without-grant
  options: [--only, "It:OwnershipControls"]
  requests: []
  says: S3 does not disable ACLs
  status: 2

- <<: *acl
  name: bucket-ownership-changed-for-cloudfront-logs
  why: CloudFront's grant is no finding, so no revert removes it, and ACLs cannot be disabled.
  edit:
    GetBucketOwnershipControls.OwnershipControls.Rules.0.ObjectOwnership: ObjectWriter
    GetBucketAcl.Grants:
      - *own
      - Grantee: {Type: CanonicalUser, ID: c4c1ede66af53448b93c283ce9448c4ba468c9432aa01d700d3878632f77d2d0}
        Permission: FULL_CONTROL
  requests: []
  says: S3 does not disable ACLs
  status: 2

- name: bucket-replication-without-versioning
  why: Replication needs versioning.
  source: behavioral/s3/check_bucket_replication_requires_versioning_rejected.py
  resourceType: AWS::S3::Bucket
  physicalId: assets
  properties:
    VersioningConfiguration: {Status: Enabled}
    ReplicationConfiguration:
      Role: arn:aws:iam::123456789012:role/copy
      Rules: [{Status: Enabled, Destination: {Bucket: "arn:aws:s3:::copies"}}]
  responses: {<<: *bucket, GetBucketVersioning: {Status: Enabled}}
  edit: {GetBucketVersioning.Status: Suspended, GetBucketReplication: ReplicationConfigurationNotFoundError}
  options: [--only, "It:ReplicationConfiguration"]
  requests: []
  says: versioning cannot be suspended or off
  status: 2

- name: capacity-provider-in-use
  why: ECS does not remove a provider that a service uses.
  source: behavioral/ecs/check_capacity_provider_removal_while_in_use_rejected.py
  resourceType: AWS::ECS::Cluster
  physicalId: shop
  properties: {CapacityProviders: [FARGATE]}
  responses:
    DescribeClusters:
      clusters: [{clusterName: shop, clusterArn: shop, status: ACTIVE, capacityProviders: [FARGATE]}]
    ListServices: {serviceArns: [*arn]}
    DescribeServices: {services: [{serviceName: web, capacityProviderStrategy: [{capacityProvider: FARGATE_SPOT}]}]}
  edit: {DescribeClusters.clusters.0.capacityProviders: [FARGATE, FARGATE_SPOT]}
  options: [--only, "It:CapacityProviders"]
  requests: []
  says: while the service web uses it
  status: 2

- name: function-signing-enforced
  why: An enforced code signing configuration rejects unsigned layers, so it is removed first.
  source: behavioral/lambda/check_update_function_configuration_signature_errors.py
  resourceType: AWS::Lambda::Function
  physicalId: worker
  properties: {Layers: [&layer "arn:aws:lambda:us-east-1:123456789012:layer:tools:1"]}
  responses:
    GetFunction:
      Configuration:
        {FunctionName: worker, PackageType: Zip, State: Active, LastUpdateStatus: Successful, Layers: [{Arn: *layer}]}
    GetFunctionCodeSigningConfig: {}
    GetPolicy: ResourceNotFoundException
  edit:
    GetFunction.Configuration.Layers: []
    GetFunctionCodeSigningConfig.CodeSigningConfigArn: arn:aws:lambda:us-east-1:123456789012:code-signing-config:csc-1
  options: [--only, "It:Layers", --only, "It:CodeSigningConfigArn"]
  requests:
    - DeleteFunctionCodeSigningConfig: {FunctionName: worker}
    - UpdateFunctionConfiguration: {FunctionName: worker, Layers: [*layer]}

- &trail
  name: trail-data-insights-added
  why: Data events cannot be dropped while Insights analyze them, so those Insights end first.
  source: behavioral/cloudtrail/check_removing_data_events_under_data_insights_rejected.py
  resourceType: AWS::CloudTrail::Trail
  physicalId: audit
  properties:
    IsLogging: true
    EventSelectors: &management [{ReadWriteType: All, IncludeManagementEvents: true, DataResources: []}]
    InsightSelectors: &rate [{InsightType: ApiCallRateInsight, EventCategories: [Management]}]
  responses:
    GetTrail: &audit {Trail: {Name: audit, TrailARN: "arn:aws:cloudtrail:us-east-1:123456789012:trail/audit"}}
    GetTrailStatus: {IsLogging: true}
    GetEventSelectors: {EventSelectors: *management}
    GetInsightSelectors: {InsightSelectors: *rate}
  edit:
    GetEventSelectors.EventSelectors.0.DataResources: &objects [{Type: "AWS::S3::Object", Values: ["arn:aws:s3"]}]
    GetInsightSelectors.InsightSelectors.0.EventCategories: [Management, Data]
  captured: true
  requests:
    - PutInsightSelectors: {TrailName: audit, InsightSelectors: *rate}
    - PutEventSelectors: {TrailName: audit, EventSelectors: *management}

- <<: *trail
  name: trail-insights-moved-to-data-events
  edit:
    GetEventSelectors.EventSelectors.0.DataResources: *objects
    GetInsightSelectors.InsightSelectors.0.EventCategories: [Data]
  requests:
    - PutInsightSelectors: {TrailName: audit, InsightSelectors: []}
    - PutEventSelectors: {TrailName: audit, EventSelectors: *management}
    - PutInsightSelectors: {TrailName: audit, InsightSelectors: *rate}

- <<: *trail
  name: trail-data-insights-stay
  options: [--only, "It:EventSelectors"]
  requests: []
  says: first turn off Insights for data events
  status: 2

- <<: *trail
  name: trail-data-insights-removed
  why: Insights for data events are rejected until the trail logs data events.
  source: behavioral/cloudtrail/check_data_event_insights_rejected_until_the_trail_logs_data_events.py
  properties:
    IsLogging: true
    EventSelectors: &both [{ReadWriteType: All, IncludeManagementEvents: true, DataResources: *objects}]
    InsightSelectors: &data [{InsightType: ApiCallRateInsight, EventCategories: [Data]}]
  responses:
    GetTrail: *audit
    GetTrailStatus: {IsLogging: true}
    GetEventSelectors: {EventSelectors: *both}
    GetInsightSelectors: {InsightSelectors: *data}
  edit: {GetEventSelectors.EventSelectors: *management, GetInsightSelectors.InsightSelectors: []}
  requests:
    - PutEventSelectors: {TrailName: audit, EventSelectors: *both}
    - PutInsightSelectors: {TrailName: audit, InsightSelectors: *data}
