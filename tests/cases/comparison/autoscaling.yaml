- name: asg-service-authored-tag
  why: ECS adds its own tag when a capacity provider binds the group, and tag order is not kept.
  resource:
    resourceType: AWS::AutoScaling::AutoScalingGroup
    properties:
      MinSize: '1'
      MaxSize: '3'
      Tags:
      - {Key: App, Value: ledger, PropagateAtLaunch: true}
      - {Key: Team, Value: pay, PropagateAtLaunch: true}
    observedProperties:
      MinSize: '1'
      MaxSize: '3'
      Tags:
      - {Key: App, Value: ledger, PropagateAtLaunch: true}
      - {Key: Team, Value: pay, PropagateAtLaunch: true}
    aws:
      MinSize: '1'
      MaxSize: '3'
      Tags:
      - {Key: Team, Value: pay, PropagateAtLaunch: true}
      - {Key: AmazonECSManaged, Value: '', PropagateAtLaunch: true}
      - {Key: App, Value: ledger, PropagateAtLaunch: true}
  outcome: clean

- name: asg-server-defaults
  why: AWS returns numbers for text, reorders the subnets and fills in defaults.
  resource:
    resourceType: AWS::AutoScaling::AutoScalingGroup
    properties:
      AutoScalingGroupName: web
      MinSize: '1'
      MaxSize: '4'
      LaunchTemplate: {LaunchTemplateId: lt-0abc, Version: '3'}
      VPCZoneIdentifier: [subnet-b, subnet-a]
    aws:
      AutoScalingGroupName: web
      MinSize: 1
      MaxSize: 4
      DesiredCapacity: 2
      LaunchTemplate: {LaunchTemplateId: lt-0abc, LaunchTemplateName: web-lt, Version: '3'}
      VPCZoneIdentifier: [subnet-a, subnet-b]
      Cooldown: '300'
      HealthCheckType: EC2
      HealthCheckGracePeriod: 0
      TerminationPolicies: [Default]
      NewInstancesProtectedFromScaleIn: false
      ServiceLinkedRoleARN: arn:aws:iam::111122223333:role/aws-service-role/autoscaling.amazonaws.com/AWSServiceRoleForAutoScaling
      AvailabilityZones: [eu-west-1a, eu-west-1b]
      CapacityRebalance: false
      DefaultInstanceWarmup: -1
  outcome: clean

- name: asg-override-template
  why: The service adds the name beside the id of each launch template, and the distribution's defaults.
  resource:
    resourceType: AWS::AutoScaling::AutoScalingGroup
    properties:
      AutoScalingGroupName: nodes
      MinSize: '0'
      MaxSize: '6'
      MixedInstancesPolicy:
        InstancesDistribution:
          OnDemandPercentageAboveBaseCapacity: '0'
          SpotAllocationStrategy: price-capacity-optimized
        LaunchTemplate:
          LaunchTemplateSpecification: {LaunchTemplateId: lt-0aaaaaaaaaaaaaaa1, Version: '3'}
          Overrides:
          - InstanceType: m6g.medium
            LaunchTemplateSpecification: {LaunchTemplateId: lt-0bbbbbbbbbbbbbbb2, Version: '1'}
          - {InstanceType: m6i.large}
    aws:
      AutoScalingGroupName: nodes
      MinSize: '0'
      MaxSize: '6'
      MixedInstancesPolicy:
        InstancesDistribution:
          OnDemandPercentageAboveBaseCapacity: 0
          SpotAllocationStrategy: price-capacity-optimized
          OnDemandBaseCapacity: 0
          OnDemandAllocationStrategy: prioritized
        LaunchTemplate:
          LaunchTemplateSpecification:
            LaunchTemplateId: lt-0aaaaaaaaaaaaaaa1
            Version: '3'
            LaunchTemplateName: x86
          Overrides:
          - InstanceType: m6g.medium
            LaunchTemplateSpecification:
              LaunchTemplateId: lt-0bbbbbbbbbbbbbbb2
              LaunchTemplateName: arm
              Version: '1'
          - {InstanceType: m6i.large}
      DesiredCapacity: '0'
  outcome: clean

- name: group-at-night
  why: The group's declared schedule sets these bounds.
  resource:
    resourceType: AWS::AutoScaling::AutoScalingGroup
    physicalId: pool
    properties: {AutoScalingGroupName: pool, MinSize: '2', MaxSize: '8'}
    observedProperties:
      AutoScalingGroupName: pool
      MinSize: 2
      MaxSize: 8
      DesiredCapacity: 2
      LifecycleHookSpecificationList: []
    aws:
      AutoScalingGroupName: pool
      MinSize: 0
      MaxSize: 0
      DesiredCapacity: 0
      LifecycleHookSpecificationList: []
    siblings:
      Night:
        resourceType: AWS::AutoScaling::ScheduledAction
        physicalId: night|pool
        properties:
          AutoScalingGroupName: pool
          Recurrence: 0 21 * * *
          MinSize: 0
          MaxSize: 0
          DesiredCapacity: 0
        attributes: {}
  outcome: clean

- name: group-bounds-by-hand
  why: No schedule says so.
  resource:
    resourceType: AWS::AutoScaling::AutoScalingGroup
    physicalId: pool
    properties: {AutoScalingGroupName: pool, MinSize: '2', MaxSize: '8'}
    observedProperties:
      AutoScalingGroupName: pool
      MinSize: 2
      MaxSize: 8
      DesiredCapacity: 2
      LifecycleHookSpecificationList: []
    aws:
      AutoScalingGroupName: pool
      MinSize: 2
      MaxSize: 200
      DesiredCapacity: 2
      LifecycleHookSpecificationList: []
    siblings:
      Night:
        resourceType: AWS::AutoScaling::ScheduledAction
        physicalId: night|pool
        properties:
          AutoScalingGroupName: pool
          Recurrence: 0 21 * * *
          MinSize: 0
          MaxSize: 0
          DesiredCapacity: 0
        attributes: {}
  outcome: drifted
  changed: [MaxSize]

- name: codedeploy-hook
  why: The stack's deployment group installs it.
  resource:
    resourceType: AWS::AutoScaling::AutoScalingGroup
    physicalId: pool
    properties: {AutoScalingGroupName: pool, MinSize: '2', MaxSize: '8'}
    observedProperties:
      AutoScalingGroupName: pool
      MinSize: 2
      MaxSize: 8
      DesiredCapacity: 2
      LifecycleHookSpecificationList: []
    aws:
      AutoScalingGroupName: pool
      MinSize: 2
      MaxSize: 8
      DesiredCapacity: 2
      LifecycleHookSpecificationList:
      - LifecycleHookName: CodeDeploy-managed-automatic-launch-deployment-hook-web-aaaaaaaa-1111-2222-3333-bbbbbbbbbbbb
        LifecycleTransition: autoscaling:EC2_INSTANCE_LAUNCHING
        HeartbeatTimeout: 600
        DefaultResult: ABANDON
    siblings:
      Deploy:
        resourceType: AWS::CodeDeploy::DeploymentGroup
        physicalId: web
        properties:
          ApplicationName: web
          DeploymentGroupName: web
          AutoScalingGroups: [pool]
        attributes: {}
  outcome: clean

- name: undeclared-hook-added
  why: Every launch is abandoned.
  resource:
    resourceType: AWS::AutoScaling::AutoScalingGroup
    physicalId: pool
    properties: {AutoScalingGroupName: pool, MinSize: '2', MaxSize: '8'}
    observedProperties:
      AutoScalingGroupName: pool
      MinSize: 2
      MaxSize: 8
      DesiredCapacity: 2
      LifecycleHookSpecificationList: []
    aws:
      AutoScalingGroupName: pool
      MinSize: 2
      MaxSize: 8
      DesiredCapacity: 2
      LifecycleHookSpecificationList:
      - LifecycleHookName: stall
        LifecycleTransition: autoscaling:EC2_INSTANCE_LAUNCHING
        HeartbeatTimeout: 600
        DefaultResult: ABANDON
    siblings:
      Deploy:
        resourceType: AWS::CodeDeploy::DeploymentGroup
        physicalId: web
        properties:
          ApplicationName: web
          DeploymentGroupName: web
          AutoScalingGroups: [pool]
        attributes: {}
  outcome: clean
  undeclared: [LifecycleHookSpecificationList]

- name: placement-group-added
  why: A group starts in no placement group.
  source: wire/autoscaling/update-group-placement-group-name-length-255-256.json
  resource:
    resourceType: AWS::AutoScaling::AutoScalingGroup
    properties: {MaxSize: "1"}
    aws: {MaxSize: "1", PlacementGroup: rack}
  outcome: clean
  undeclared: [PlacementGroup]
