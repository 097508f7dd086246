- name: lambda-env-leading-zero
  why: Inside a free-form string map '0042' and '42', or 'true' and 'True', are different values; numeric/boolean tolerance must not reach string-vs-string.
  resource:
    resourceType: AWS::Lambda::Function
    properties:
      FunctionName: statement-export
      Environment: {Variables: {BRANCH_CODE: '0042', STRICT: 'true'}}
    observedProperties:
      FunctionName: statement-export
      Environment: {Variables: {BRANCH_CODE: '0042', STRICT: 'true'}}
    aws:
      FunctionName: statement-export
      Environment: {Variables: {BRANCH_CODE: '42', STRICT: 'True'}}
  outcome: drifted
  changed: [Environment]

- name: lambda-layer-order
  why: Sorting every list of ARNs hides a layer reorder, and later layers overwrite earlier ones.
  resource:
    resourceType: AWS::Lambda::Function
    properties:
      FunctionName: render
      Layers:
      - arn:aws:lambda:eu-west-1:111122223333:layer:base:4
      - arn:aws:lambda:eu-west-1:111122223333:layer:overrides:2
    observedProperties:
      FunctionName: render
      Layers:
      - arn:aws:lambda:eu-west-1:111122223333:layer:base:4
      - arn:aws:lambda:eu-west-1:111122223333:layer:overrides:2
    aws:
      FunctionName: render
      Layers:
      - arn:aws:lambda:eu-west-1:111122223333:layer:overrides:2
      - arn:aws:lambda:eu-west-1:111122223333:layer:base:4
  outcome: drifted
  changed: [Layers]

- name: lambda-env-key-added
  why: A key added to a map must be seen although the record has no such key; its value must never be printed.
  resource:
    resourceType: AWS::Lambda::Function
    properties: {FunctionName: refund, Environment: {Variables: {MODE: live}}}
    observedProperties: {FunctionName: refund, Environment: {Variables: {MODE: live}}}
    aws:
      FunctionName: refund
      Environment: {Variables: {MODE: live, WEBHOOK_TOKEN: tok-invented-5d41402abc}}
  outcome: drifted
  changed: [Environment]
  secrets: [tok-invented-5d41402abc]

- name: bidi-control-in-live-value
  why: 'Live text is attacker-controlled: a newline could forge a report line and a bidi override could reorder it. Detect it, and escape control and format
    characters in every text, e-mail and HTML output.'
  resource:
    resourceType: AWS::Lambda::Function
    properties: {FunctionName: pay, Description: payments worker}
    observedProperties: {FunctionName: pay, Description: payments worker}
    aws:
      FunctionName: pay
      Description: "payments worker\u202E\n[OK] no drift detected"
  outcome: drifted
  changed: [Description]

- name: lambda-defaults
  why: Lambda fills in defaults and reorders the subnets.
  resource:
    resourceType: AWS::Lambda::Function
    properties:
      FunctionName: f
      Runtime: python3.12
      Handler: a.b
      Role: arn:aws:iam::111122223333:role/f
      Code: {S3Bucket: b, S3Key: k}
      VpcConfig: {SubnetIds: [subnet-2, subnet-1], SecurityGroupIds: [sg-1]}
    aws:
      FunctionName: f
      Runtime: python3.12
      Handler: a.b
      Role: arn:aws:iam::111122223333:role/f
      MemorySize: 128
      Timeout: 3
      Architectures: [x86_64]
      EphemeralStorage: {Size: 512}
      PackageType: Zip
      VpcConfig:
        SubnetIds: [subnet-1, subnet-2]
        SecurityGroupIds: [sg-1]
        Ipv6AllowedForDualStack: false
      LoggingConfig: {LogFormat: Text, LogGroup: /aws/lambda/f}
      TracingConfig: {Mode: PassThrough}
      RuntimeManagementConfig: {UpdateRuntimeOn: Auto}
      SnapStart: {ApplyOn: None, OptimizationStatus: 'Off'}
      RecursiveLoop: Terminate
  outcome: clean

- name: lambda-timeout-undeclared
  why: The default timeout is 3 seconds, so someone set 900.
  resource:
    resourceType: AWS::Lambda::Function
    properties:
      FunctionName: f
      Runtime: python3.12
      Handler: a.b
      Role: arn:aws:iam::111122223333:role/f
      Code: {S3Bucket: b, S3Key: k}
      VpcConfig: {SubnetIds: [subnet-2, subnet-1], SecurityGroupIds: [sg-1]}
    aws:
      FunctionName: f
      Runtime: python3.12
      Handler: a.b
      Role: arn:aws:iam::111122223333:role/f
      MemorySize: 128
      Timeout: 900
      Architectures: [x86_64]
      EphemeralStorage: {Size: 512}
      PackageType: Zip
      VpcConfig:
        SubnetIds: [subnet-1, subnet-2]
        SecurityGroupIds: [sg-1]
        Ipv6AllowedForDualStack: false
      LoggingConfig: {LogFormat: Text, LogGroup: /aws/lambda/f}
      TracingConfig: {Mode: PassThrough}
      RuntimeManagementConfig: {UpdateRuntimeOn: Auto}
      SnapStart: {ApplyOn: None, OptimizationStatus: 'Off'}
      RecursiveLoop: Terminate
  outcome: clean
  undeclared: [Timeout]

- name: lambda-efs-gone
  why: The mount was removed.
  resource:
    resourceType: AWS::Lambda::Function
    properties:
      FunctionName: render
      Handler: a.b
      Runtime: python3.12
      Role: arn:aws:iam::111122223333:role/stream-role
      FileSystemConfigs:
      - Arn: arn:aws:elasticfilesystem:eu-west-1:111122223333:access-point/fsap-0a1b2c3d4e5f60718
        LocalMountPath: /mnt/efs
    aws:
      FunctionName: render
      Handler: a.b
      Runtime: python3.12
      Role: arn:aws:iam::111122223333:role/stream-role
  outcome: drifted
  changed: [FileSystemConfigs]

- name: event-source-calls-other-alias
  why: Another alias.
  resource:
    resourceType: AWS::Lambda::EventSourceMapping
    properties:
      FunctionName: consume:live
      EventSourceArn: arn:aws:sqs:eu-west-1:111122223333:orders
      BatchSize: 10
    aws:
      FunctionName: arn:aws:lambda:eu-west-1:111122223333:function:consume:canary
      EventSourceArn: arn:aws:sqs:eu-west-1:111122223333:orders
      BatchSize: 10
  outcome: drifted
  changed: [FunctionName]

- name: logs-elsewhere
  why: Logs leave the watched group.
  resource:
    resourceType: AWS::Lambda::Function
    physicalId: quote
    properties:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
    observedProperties:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
      LoggingConfig: {LogFormat: Text, LogGroup: /aws/lambda/quote}
    aws:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
      LoggingConfig: {LogFormat: Text, LogGroup: /scratch/unwatched}
  outcome: drifted
  changed: [LoggingConfig]

- name: logs-default
  why: The default group.
  resource:
    resourceType: AWS::Lambda::Function
    physicalId: quote
    properties:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
    aws:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
      LoggingConfig: {LogFormat: Text, LogGroup: /aws/lambda/quote}
  outcome: clean

- name: logs-elsewhere-without-capture
  why: Logs leave the default group, and there is no capture.
  resource:
    resourceType: AWS::Lambda::Function
    physicalId: quote
    properties:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
    aws:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
      LoggingConfig: {LogFormat: Text, LogGroup: /scratch/unwatched}
  outcome: clean
  undeclared: [LoggingConfig]

- name: alias-scaled-to-nothing
  why: At zero the configuration ceases to exist.
  resource:
    resourceType: AWS::Lambda::Alias
    physicalId: arn:aws:lambda:eu-west-1:111122223333:function:quote:live
    provisionedBy: cc-api
    properties:
      FunctionName: quote
      Name: live
      FunctionVersion: '4'
      ProvisionedConcurrencyConfig: {ProvisionedConcurrentExecutions: 2}
    observedProperties:
      FunctionName: arn:aws:lambda:eu-west-1:111122223333:function:quote
      Name: live
      FunctionVersion: '4'
      ProvisionedConcurrencyConfig: {ProvisionedConcurrentExecutions: 2}
      Description: ''
      RoutingConfig: {}
    aws:
      FunctionName: arn:aws:lambda:eu-west-1:111122223333:function:quote
      Name: live
      FunctionVersion: '4'
      Description: ''
      RoutingConfig: {}
    siblings:
      Scale:
        resourceType: AWS::ApplicationAutoScaling::ScalableTarget
        physicalId: function:quote:live|lambda:function:ProvisionedConcurrency|lambda
        properties:
          ResourceId: function:quote:live
          ScalableDimension: lambda:function:ProvisionedConcurrency
          ServiceNamespace: lambda
          MinCapacity: 2
          MaxCapacity: 9
          ScheduledActions:
          - ScheduledActionName: night
            Schedule: cron(0 21 * * ? *)
            ScalableTargetAction: {MinCapacity: 0, MaxCapacity: 0}
          - ScheduledActionName: day
            Schedule: cron(0 6 * * ? *)
            ScalableTargetAction: {MinCapacity: 2, MaxCapacity: 9}
        attributes: {}
  outcome: clean

- name: proxy-variable
  why: Calls pass a stranger.
  resource:
    resourceType: AWS::Lambda::Function
    physicalId: quote
    provisionedBy: cc-api
    properties:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
    observedProperties:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
    aws:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
      Environment: {Variables: {HTTPS_PROXY: 'http://203.0.113.9'}}
  outcome: clean
  undeclared: [Environment]

- name: function-throttled
  why: The function is switched off.
  resource:
    resourceType: AWS::Lambda::Function
    physicalId: quote
    properties:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
    observedProperties:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
      LoggingConfig: {LogFormat: Text, LogGroup: /aws/lambda/quote}
    aws:
      FunctionName: quote
      Runtime: python3.12
      Handler: app.main
      Role: arn:aws:iam::111122223333:role/quote
      LoggingConfig: {LogFormat: Text, LogGroup: /aws/lambda/quote}
      ReservedConcurrentExecutions: 0
  outcome: clean
  undeclared: [ReservedConcurrentExecutions]

- name: permission-lost-url
  why: The statement was added again under its id, without its condition. GetPolicy returns every condition.
  source: https://github.com/oss-serverless/osls/pull/102
  resource:
    resourceType: AWS::Lambda::Permission
    physicalId: thing
    properties:
      FunctionName: worker
      Action: lambda:InvokeFunction
      Principal: '*'
      InvokedViaFunctionUrl: true
    aws: {FunctionName: worker, Action: 'lambda:InvokeFunction', Principal: '*'}
  outcome: drifted
  changed: [InvokedViaFunctionUrl]

- name: permission-lost-organization
  why: The statement was added again under its id, without its condition. GetPolicy returns every condition.
  source: https://github.com/oss-serverless/osls/pull/102
  resource:
    resourceType: AWS::Lambda::Permission
    physicalId: thing
    properties:
      FunctionName: worker
      Action: lambda:InvokeFunction
      Principal: '*'
      PrincipalOrgID: o-a1b2c3d4e5
    aws: {FunctionName: worker, Action: 'lambda:InvokeFunction', Principal: '*'}
  outcome: drifted
  changed: [PrincipalOrgID]

- name: permission-lost-source-arn
  why: The statement was added again under its id, without its condition. GetPolicy returns every condition.
  source: https://github.com/oss-serverless/osls/pull/102
  resource:
    resourceType: AWS::Lambda::Permission
    physicalId: thing
    properties:
      FunctionName: worker
      Action: lambda:InvokeFunction
      Principal: sns.amazonaws.com
      SourceArn: arn:aws:sns:eu-west-1:111122223333:orders
    aws:
      FunctionName: worker
      Action: lambda:InvokeFunction
      Principal: sns.amazonaws.com
  outcome: drifted
  changed: [SourceArn]

- name: permission-lost-source-account
  why: The statement was added again under its id, without its condition. GetPolicy returns every condition.
  source: https://github.com/oss-serverless/osls/pull/102
  resource:
    resourceType: AWS::Lambda::Permission
    physicalId: thing
    properties:
      FunctionName: worker
      Action: lambda:InvokeFunction
      Principal: s3.amazonaws.com
      SourceAccount: '111122223333'
    aws:
      FunctionName: worker
      Action: lambda:InvokeFunction
      Principal: s3.amazonaws.com
  outcome: drifted
  changed: [SourceAccount]

- name: permission-false-flag
  why: A false flag adds no condition.
  source: https://github.com/oss-serverless/osls/pull/102
  resource:
    resourceType: AWS::Lambda::Permission
    physicalId: thing
    properties:
      FunctionName: worker
      Action: lambda:InvokeFunction
      Principal: '111122223333'
      InvokedViaFunctionUrl: false
    aws:
      FunctionName: worker
      Action: lambda:InvokeFunction
      Principal: '111122223333'
  outcome: clean

- name: layer-permission-lost-organization
  why: Without its organization, the permission makes the layer public. The read handler's response is assumed.
  source: our variant
  resource:
    resourceType: AWS::Lambda::LayerVersionPermission
    physicalId: thing
    provisionedBy: cc-api
    properties:
      LayerVersionArn: arn:aws:lambda:eu-west-1:111122223333:layer:tools:1
      Action: lambda:GetLayerVersion
      Principal: '*'
      OrganizationId: o-a1b2c3d4e5
    aws:
      LayerVersionArn: arn:aws:lambda:eu-west-1:111122223333:layer:tools:1
      Action: lambda:GetLayerVersion
      Principal: '*'
  outcome: drifted
  changed: [OrganizationId]

- name: tenant-isolation-logs-json
  why: A function with tenant isolation starts with JSON logs.
  source: wire/lambda/esm-sqs-to-tenant-isolated-function.json
  resource:
    resourceType: AWS::Lambda::Function
    properties: {TenancyConfig: {TenantIsolationMode: PER_TENANT}}
    aws: {TenancyConfig: {TenantIsolationMode: PER_TENANT}, LoggingConfig: {LogFormat: JSON}}
  outcome: clean
