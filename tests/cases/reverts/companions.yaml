- &queue
  name: queue-key-added
  why: SQS-managed encryption stays off when a key is removed.
  source: behavioral/sqs/check_clearing_kms_master_key_id_does_not_restore_sse_sqs.py
  resourceType: AWS::SQS::Queue
  physicalId: &url https://sqs.us-east-1.amazonaws.com/123456789012/orders
  properties: {}
  responses:
    GetQueueAttributes: {Attributes: {SqsManagedSseEnabled: "true"}}
  edit:
    GetQueueAttributes.Attributes: {KmsMasterKeyId: alias/other, SqsManagedSseEnabled: "false"}
  requests:
    - SetQueueAttributes: {QueueUrl: *url, Attributes: {KmsMasterKeyId: "", SqsManagedSseEnabled: "true"}}
  says: This is AWS's default

- <<: *queue
  name: queue-key-added-and-selected-alone
  captured: true
  options: [--only, "It:KmsMasterKeyId"]
  says: also sets SqsManagedSseEnabled (now false) to true

- <<: *queue
  name: queue-declares-no-encryption
  why: A declared value wins over the default, also if the template spells it as text.
  properties: {SqsManagedSseEnabled: "false"}
  responses:
    GetQueueAttributes: {Attributes: {SqsManagedSseEnabled: "false"}}
  requests:
    - SetQueueAttributes: {QueueUrl: *url, Attributes: {KmsMasterKeyId: ""}}
  says: 1 reverted

- &stream
  name: stream-encryption-added
  why: To start encryption without a key would only change the key.
  source: behavioral/kinesis/check_start_and_stop_stream_encryption.py
  resourceType: AWS::Kinesis::Stream
  physicalId: clicks
  properties: {}
  responses:
    DescribeStream:
      StreamDescription: {StreamName: clicks, StreamStatus: ACTIVE, EncryptionType: NONE}
    DescribeStreamSummary: &summary {StreamDescriptionSummary: {StreamName: clicks}}
  edit:
    DescribeStream.StreamDescription.EncryptionType: KMS
    DescribeStream.StreamDescription.KeyId: alias/other
  requests:
    - StopStreamEncryption: {StreamName: clicks, EncryptionType: KMS, KeyId: alias/other}
  says: also sets StreamEncryption.EncryptionType

- &stopped
  <<: *stream
  name: stream-encryption-stopped
  why: An unencrypted stream has no key, and must get the template's back.
  properties: {StreamEncryption: {EncryptionType: KMS, KeyId: alias/own}}
  responses:
    DescribeStream:
      StreamDescription: {StreamName: clicks, StreamStatus: ACTIVE, EncryptionType: KMS, KeyId: alias/own}
    DescribeStreamSummary: *summary
  edit:
    DescribeStream.StreamDescription.EncryptionType: NONE
    DescribeStream.StreamDescription.KeyId: null
  options: [--only, "It:StreamEncryption.EncryptionType"]
  requests:
    - StartStreamEncryption: {StreamName: clicks, EncryptionType: KMS, KeyId: alias/own}
  says: also sets StreamEncryption.KeyId

- <<: *stopped
  name: stream-key-selected-alone
  captured: true
  options: [--only, "It:StreamEncryption.KeyId"]
  says: also sets StreamEncryption.EncryptionType

- &filter
  name: filter-removed
  why: SNS hides the scope without a filter, but keeps it, so an edited scope would apply again.
  source: behavioral/sns/check_filter_policy_scope_set_without_a_policy_is_hidden_until_a_policy_is_set.py
  resourceType: AWS::SNS::Subscription
  physicalId: &subscription arn:aws:sns:us-east-1:123456789012:orders:1111
  properties: {FilterPolicy: {kind: [new]}}
  responses:
    GetSubscriptionAttributes:
      Attributes: {FilterPolicy: &policy '{"kind":["new"]}', FilterPolicyScope: MessageAttributes}
  edit: {GetSubscriptionAttributes.Attributes: {RawMessageDelivery: "false"}}
  requests:
    - &set-filter
      SetSubscriptionAttributes: {SubscriptionArn: *subscription, AttributeName: FilterPolicy, AttributeValue: *policy}
    - SetSubscriptionAttributes:
        {SubscriptionArn: *subscription, AttributeName: FilterPolicyScope, AttributeValue: MessageAttributes}
  says: This is AWS's default

- <<: *filter
  name: filter-of-body-selected-alone
  properties: {FilterPolicy: {kind: [new]}, FilterPolicyScope: MessageBody}
  responses:
    GetSubscriptionAttributes: {Attributes: {FilterPolicy: *policy, FilterPolicyScope: MessageBody}}
  options: [--only, "It:FilterPolicy"]
  requests:
    - SetSubscriptionAttributes:
        {SubscriptionArn: *subscription, AttributeName: FilterPolicyScope, AttributeValue: MessageBody}
    - *set-filter
  says: This is the expected value

- &check
  name: health-check-changed-to-tcp
  why: A change to an HTTP check is rejected without a path and a matcher.
  source: behavioral/elbv2/check_asgdx_modify_tcp_probe_to_http_without_matcher_rejected.py
  resourceType: AWS::ElasticLoadBalancingV2::TargetGroup
  physicalId: &group arn:aws:elasticloadbalancing:us-east-1:123456789012:targetgroup/web/1111
  properties: {Protocol: TCP, HealthCheckProtocol: HTTP}
  responses:
    DescribeTargetGroups:
      TargetGroups:
        - {TargetGroupArn: *group, Protocol: TCP, HealthCheckProtocol: HTTP, HealthCheckPath: /, Matcher: {HttpCode: 200-399}}
  edit:
    DescribeTargetGroups.TargetGroups.0: {TargetGroupArn: *group, Protocol: TCP, HealthCheckProtocol: TCP}
  requests:
    - ModifyTargetGroup:
        {TargetGroupArn: *group, HealthCheckProtocol: HTTP, HealthCheckPath: /, Matcher: {HttpCode: 200-399}}
  says: This is AWS's default

- <<: *check
  name: health-check-protocol-selected-alone
  properties: {Protocol: TCP, HealthCheckProtocol: HTTP, HealthCheckPath: /up, Matcher: {HttpCode: "204"}}
  responses:
    DescribeTargetGroups:
      TargetGroups:
        - {TargetGroupArn: *group, Protocol: TCP, HealthCheckProtocol: HTTP, HealthCheckPath: /up, Matcher: {HttpCode: "204"}}
  options: [--only, "It:HealthCheckProtocol"]
  requests:
    - ModifyTargetGroup:
        {TargetGroupArn: *group, HealthCheckProtocol: HTTP, HealthCheckPath: /up, Matcher: {HttpCode: "204"}}
  says: This is the expected value

- &algorithm
  name: algorithm-changed-for-anomaly-mitigation
  why: Anomaly mitigation is rejected with any other algorithm than weighted_random.
  source: behavioral/elbv2/check_target_group_anomaly_mitigation_requires_weighted_random_algorithm_rejected.py
  resourceType: AWS::ElasticLoadBalancingV2::TargetGroup
  physicalId: *group
  properties:
    TargetGroupAttributes: [&least {Key: load_balancing.algorithm.type, Value: least_outstanding_requests}]
  responses:
    DescribeTargetGroups: {TargetGroups: [{TargetGroupArn: *group}]}
    DescribeTargetGroupAttributes:
      Attributes:
        - &no-mitigation {Key: load_balancing.algorithm.anomaly_mitigation, Value: "off"}
        - *least
        - &no-slow-start {Key: slow_start.duration_seconds, Value: "0"}
  edit:
    DescribeTargetGroupAttributes.Attributes.0.Value: "on"
    DescribeTargetGroupAttributes.Attributes.1.Value: weighted_random
  requests:
    - ModifyTargetGroupAttributes: {TargetGroupArn: *group, Attributes: [*no-mitigation, *least]}

- <<: *algorithm
  name: algorithm-changed-for-slow-start
  why: Slow start is rejected together with least_outstanding_requests.
  source: behavioral/elbv2/check_elbv2shape_deep_elbv2_3_slow_start_with_least_outstanding_requests_rejected.py
  edit:
    DescribeTargetGroupAttributes.Attributes.1.Value: round_robin
    DescribeTargetGroupAttributes.Attributes.2.Value: "60"
  options: [--only, 'It:TargetGroupAttributes."load_balancing.algorithm.type"']
  requests:
    - ModifyTargetGroupAttributes: {TargetGroupArn: *group, Attributes: [*least, *no-slow-start]}

- <<: *algorithm
  name: slow-start-ended-for-another-algorithm
  why: Slow start is rejected together with least_outstanding_requests.
  source: behavioral/elbv2/check_elbv2shape_deep_elbv2_3_slow_start_with_least_outstanding_requests_rejected.py
  properties: {TargetGroupAttributes: [&slow {Key: slow_start.duration_seconds, Value: "60"}]}
  responses:
    DescribeTargetGroups: {TargetGroups: [{TargetGroupArn: *group}]}
    DescribeTargetGroupAttributes:
      Attributes: [&round {Key: load_balancing.algorithm.type, Value: round_robin}, *slow]
  edit: {DescribeTargetGroupAttributes.Attributes: [*least, *no-slow-start]}
  options: [--only, 'It:TargetGroupAttributes."slow_start.duration_seconds"']
  requests:
    - ModifyTargetGroupAttributes: {TargetGroupArn: *group, Attributes: [*round, *slow]}

- name: throughput-mode-selected-alone
  why: The mode provisioned needs a throughput, which EFS hides in other modes.
  source: https://docs.aws.amazon.com/efs/latest/APIReference/API_UpdateFileSystem.html
  resourceType: AWS::EFS::FileSystem
  physicalId: fs-11111111
  properties: {ThroughputMode: provisioned, ProvisionedThroughputInMibps: 8}
  responses:
    DescribeFileSystems:
      FileSystems:
        - {FileSystemId: fs-11111111, LifeCycleState: available, ThroughputMode: provisioned, ProvisionedThroughputInMibps: 8}
    DescribeFileSystemPolicy: PolicyNotFound
  edit:
    DescribeFileSystems.FileSystems.0.ThroughputMode: elastic
    DescribeFileSystems.FileSystems.0.ProvisionedThroughputInMibps: null
  options: [--only, "It:ThroughputMode"]
  requests:
    - UpdateFileSystem: {FileSystemId: fs-11111111, ThroughputMode: provisioned, ProvisionedThroughputInMibps: 8}
  says: also sets ProvisionedThroughputInMibps

- name: coupled-port-is-not-selected
  why: A target serves one protocol on a port, so the plan must warn that the edited port stays.
  resourceType: AWS::ElasticLoadBalancingV2::TargetGroup
  physicalId: *group
  properties: {HealthCheckProtocol: HTTPS, HealthCheckPort: "443"}
  responses:
    DescribeTargetGroups:
      TargetGroups: [{TargetGroupArn: *group, HealthCheckProtocol: HTTPS, HealthCheckPort: "443"}]
  edit:
    DescribeTargetGroups.TargetGroups.0: {TargetGroupArn: *group, HealthCheckProtocol: HTTP, HealthCheckPort: "80"}
  options: [--only, "It:HealthCheckProtocol", --dry-run]
  requests: []
  says: The reverted value of HealthCheckProtocol may not work with the live value of HealthCheckPort
