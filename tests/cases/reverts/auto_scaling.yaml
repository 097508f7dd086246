- &role
  name: hook-role-added
  why: A hook keeps an omitted role, and the API accepts no empty one.
  source: https://docs.aws.amazon.com/autoscaling/ec2/APIReference/API_PutLifecycleHook.html
  <<: &web {resourceType: "AWS::AutoScaling::AutoScalingGroup", physicalId: web}
  properties:
    LifecycleHookSpecificationList:
      - &hook {LifecycleHookName: drain, LifecycleTransition: "autoscaling:EC2_INSTANCE_TERMINATING", DefaultResult: ABANDON}
  responses:
    DescribeAutoScalingGroups: {AutoScalingGroups: [&group {AutoScalingGroupName: web}]}
    DescribeLifecycleHooks: &hooks {LifecycleHooks: [*hook]}
  edit: {DescribeLifecycleHooks.LifecycleHooks.0.RoleARN: &arn "arn:aws:iam::123456789012:role/other"}
  captured: true
  requests: []
  says: cannot remove the RoleARN of a lifecycle hook
  status: 2

- <<: *role
  name: hook-role-added-with-a-target
  edit:
    DescribeLifecycleHooks.LifecycleHooks.0.RoleARN: *arn
    DescribeLifecycleHooks.LifecycleHooks.0.NotificationTargetARN: "arn:aws:sqs:us-east-1:123456789012:other"
  requests:
    - PutLifecycleHook: {<<: [*hook, *group], NotificationTargetARN: ""}
  says: a hook's added RoleARN stays
  status: 0

- name: retention-ended-with-its-hook
  why: Retention needs a termination hook that abandons.
  source: behavioral/autoscaling/check_retain_on_abandon_policy_without_an_abandon_termination_hook_rejected.py
  <<: *web
  properties:
    <<: &retain {InstanceLifecyclePolicy: {RetentionTriggers: {TerminateHookAbandon: retain}}}
    LifecycleHookSpecificationList: [*hook]
  responses:
    DescribeAutoScalingGroups: {AutoScalingGroups: [{<<: [*group, *retain]}]}
    DescribeLifecycleHooks: *hooks
  edit:
    DescribeAutoScalingGroups.AutoScalingGroups.0.InstanceLifecyclePolicy.RetentionTriggers.TerminateHookAbandon: terminate
    DescribeLifecycleHooks.LifecycleHooks: []
  requests:
    - PutLifecycleHook: {<<: [*hook, *group]}
    - UpdateAutoScalingGroup: {<<: [*group, *retain]}

- name: reservation-target-added
  why: A reservation target is rejected beside the default preference.
  source: behavioral/autoscaling/check_update_group_reservation_target_beside_default_preference_rejected.py
  <<: *web
  properties: &default {CapacityReservationSpecification: {CapacityReservationPreference: default}}
  responses:
    DescribeAutoScalingGroups: {AutoScalingGroups: [{<<: [*group, *default]}]}
  edit:
    DescribeAutoScalingGroups.AutoScalingGroups.0.CapacityReservationSpecification:
      CapacityReservationPreference: capacity-reservations-only
      CapacityReservationTarget: {CapacityReservationIds: [cr-1]}
  options: ["--only=It:CapacityReservationSpecification.CapacityReservationPreference"]
  requests:
    - UpdateAutoScalingGroup: {<<: [*group, *default]}

- name: notification-topic-replaced-at-the-quota
  why: A group at its quota of topics accepts another only after one is removed.
  source: behavioral/autoscaling__sns/check_put_notification_configuration_topic_limit_exceeded_rejected.py
  <<: *web
  properties:
    NotificationConfigurations:
      - &topic {TopicARN: &ops "arn:aws:sns:us-east-1:123456789012:ops", NotificationTypes: [&launch "autoscaling:EC2_INSTANCE_LAUNCH"]}
  responses:
    DescribeAutoScalingGroups: {AutoScalingGroups: [*group]}
    DescribeNotificationConfigurations: {NotificationConfigurations: [{TopicARN: *ops, NotificationType: *launch}]}
  edit: {DescribeNotificationConfigurations.NotificationConfigurations.0.TopicARN: &other "arn:aws:sns:us-east-1:123456789012:other"}
  rejections: {PutNotificationConfiguration: [LimitExceeded]}
  requests:
    - PutNotificationConfiguration: {<<: [*group, *topic]}
    - DeleteNotificationConfiguration: {<<: *group, TopicARN: *other}
    - PutNotificationConfiguration: {<<: [*group, *topic]}
