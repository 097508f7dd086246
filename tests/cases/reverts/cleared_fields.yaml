- &bus
  name: bus-key-added
  why: An empty KmsKeyIdentifier removes the key.
  source: behavioral/events__kms__sqs/check_bus_moved_from_customer_key_to_aws_owned_key_keeps_routing_by_rule_pattern.py
  resourceType: AWS::Events::EventBus
  physicalId: orders
  properties: {Name: orders}
  responses:
    DescribeEventBus: {Name: orders, Arn: "arn:aws:events:us-east-1:123456789012:event-bus/orders"}
  edit: {DescribeEventBus.KmsKeyIdentifier: alias/other}
  requests:
    - UpdateEventBus: {Name: orders, KmsKeyIdentifier: ""}

- <<: *bus
  name: bus-description-added
  why: An omitted description is kept.
  source: behavioral/events/check_update_event_bus_partial_update_agrees_across_every_read_surface.py
  edit: {DescribeEventBus.Description: by hand}
  captured: true
  requests:
    - UpdateEventBus: {Name: orders, Description: ""}

- <<: *bus
  name: bus-dead-letter-queue-added
  why: Only an empty ARN removes the queue, which botocore does not send. The key is still removed.
  source: wire/events/events-update-event-bus-dead-letter-arn-length-bound.json
  edit:
    DescribeEventBus.DeadLetterConfig: &queue {Arn: "arn:aws:sqs:us-east-1:123456789012:failed"}
    DescribeEventBus.KmsKeyIdentifier: alias/other
  requests:
    - UpdateEventBus: {Name: orders, KmsKeyIdentifier: "", DeadLetterConfig: *queue}
  says: Remove the queue from the bus in the console
  status: 2

- name: gateway-role-added
  why: The role is cleared by an empty replacement, and cannot be removed.
  source: wire/apigateway/apigw-patch-account-cloudwatchrolearn-op-support.json
  resourceType: AWS::ApiGateway::Account
  physicalId: account
  properties: {}
  responses: {GetAccount: {apiKeyVersion: "4"}}
  edit: {GetAccount.cloudwatchRoleArn: &role "arn:aws:iam::123456789012:role/other"}
  requests:
    - UpdateAccount: {patchOperations: [{op: replace, path: /cloudwatchRoleArn, value: ""}]}

- name: storage-autoscaling-added
  why: Storage autoscaling ends when its limit equals the allocation.
  source: behavioral/rds/check_rds_max_allocated_storage_equal_to_the_allocation_is_kept_at_create_and_cleared_by_modify.py
  resourceType: AWS::RDS::DBInstance
  physicalId: db
  properties: {AllocatedStorage: "30"}
  responses:
    DescribeDBInstances:
      DBInstances: [{DBInstanceIdentifier: db, DBInstanceStatus: available, AllocatedStorage: 30}]
  edit: {DescribeDBInstances.DBInstances.0.MaxAllocatedStorage: 500}
  requests:
    - ModifyDBInstance: {DBInstanceIdentifier: db, MaxAllocatedStorage: 30}
  says: the storage no longer grows automatically

- name: hook-target-added
  why: A hook keeps an omitted target, and an empty text clears it.
  source: behavioral/autoscaling/check_notification_config_empty_vs_absent_field_preserved.py
  resourceType: AWS::AutoScaling::AutoScalingGroup
  physicalId: web
  properties:
    LifecycleHookSpecificationList:
      - &hook {LifecycleHookName: drain, LifecycleTransition: "autoscaling:EC2_INSTANCE_TERMINATING"}
  responses:
    DescribeAutoScalingGroups: {AutoScalingGroups: [{AutoScalingGroupName: web}]}
    DescribeLifecycleHooks: {LifecycleHooks: [*hook]}
  edit: {DescribeLifecycleHooks.LifecycleHooks.0.NotificationTargetARN: "arn:aws:sqs:us-east-1:123456789012:other"}
  captured: true
  requests:
    - PutLifecycleHook: {<<: *hook, AutoScalingGroupName: web, NotificationTargetARN: ""}

- &sms
  name: pool-sms-role-added
  why: An omitted SmsConfiguration is kept.
  source: behavioral/cognito-idp__iam/check_update_user_pool_omitting_sms_configuration_keeps_the_sms_role.py
  resourceType: AWS::Cognito::UserPool
  physicalId: us-east-1_users
  properties: {UserPoolName: users}
  responses:
    DescribeUserPool: {UserPool: {Id: us-east-1_users, Name: users}}
  edit: {DescribeUserPool.UserPool.SmsConfiguration: {SnsCallerArn: *role, ExternalId: shop}}
  requests: []
  says: Cognito keeps the SMS role
  status: 2

- <<: *sms
  name: pool-sms-role-added-after-capture
  captured: true

- name: durable-key-added
  why: Lambda keeps a key that the request omits, and an empty one clears it.
  source: behavioral/kms__lambda/check_durable_config_update_omitting_kms_key_arn_keeps_the_key_and_an_empty_one_clears_it.py
  resourceType: AWS::Lambda::Function
  physicalId: orders
  properties: {DurableConfig: {ExecutionTimeout: 900}}
  responses:
    GetFunction: {Configuration: {FunctionName: orders, LastUpdateStatus: Successful, DurableConfig: {ExecutionTimeout: 900}}}
    GetFunctionConfiguration: {LastUpdateStatus: Successful}
    GetPolicy: ResourceNotFoundException
  edit:
    GetFunction.Configuration.DurableConfig.KMSKeyArn: arn:aws:kms:us-east-1:123456789012:key/1234abcd-12ab-34cd-56ef-1234567890ab
  options: ["--only=It:DurableConfig.KMSKeyArn"]
  requests:
    - UpdateFunctionConfiguration: {FunctionName: orders, DurableConfig: {ExecutionTimeout: 900, KMSKeyArn: ""}}
