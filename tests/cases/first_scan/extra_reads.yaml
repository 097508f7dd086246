- name: launch-template-new-default
  why: Version 2 allows IMDSv1 and is the default. Cloud Control does not return its data.
  resourceType: AWS::EC2::LaunchTemplate
  physicalId: lt-0a1b2c3d4e5f60718
  properties:
    LaunchTemplateName: web
    LaunchTemplateData: {InstanceType: t3.micro, MetadataOptions: {HttpTokens: required}}
  responses:
    cloudcontrol:GetResource:
      ResourceDescription:
        Identifier: x
        Properties: '{"LaunchTemplateId": "lt-0a1b2c3d4e5f60718", "LaunchTemplateName": "web", "LatestVersionNumber": "2", "DefaultVersionNumber": "2"}'
    ec2:DescribeLaunchTemplates:
      LaunchTemplates:
      - LaunchTemplateId: lt-0a1b2c3d4e5f60718
        LaunchTemplateName: web
        LatestVersionNumber: 2
        DefaultVersionNumber: 2
    ec2:DescribeLaunchTemplateVersions:
      LaunchTemplateVersions:
      - LaunchTemplateId: lt-0a1b2c3d4e5f60718
        LaunchTemplateName: web
        VersionNumber: 2
        DefaultVersion: true
        LaunchTemplateData: {InstanceType: t3.micro, MetadataOptions: {HttpTokens: optional}}
  expect: finding

- name: egress-rule-of-older-stack
  why: A published describe-stack-resources output of 2019 has ids of this form; newer stacks have sgr- ids. The rule exists. Cloud Control's answer to
    such an id is assumed, not recorded.
  resourceType: AWS::EC2::SecurityGroupEgress
  physicalId: S-NodeEgress-1CY0505L88579
  properties:
    GroupId: sg-0a1b2c3d4e5f60718
    IpProtocol: tcp
    FromPort: 443
    ToPort: 443
    CidrIp: 10.0.0.0/16
  responses:
    ec2:DescribeSecurityGroups:
      SecurityGroups:
      - GroupId: sg-0a1b2c3d4e5f60718
        GroupName: nodes
        Description: nodes
        VpcId: vpc-0a1b2c3d
        OwnerId: '123456789012'
        IpPermissions: []
        IpPermissionsEgress:
        - IpProtocol: tcp
          FromPort: 443
          ToPort: 443
          IpRanges: [{CidrIp: 10.0.0.0/16}]
    ec2:DescribeSecurityGroupRules:
      SecurityGroupRules:
      - SecurityGroupRuleId: sgr-0a1b2c3d4e5f60718
        GroupId: sg-0a1b2c3d4e5f60718
        IsEgress: true
        IpProtocol: tcp
        FromPort: 443
        ToPort: 443
        CidrIpv4: 10.0.0.0/16
  errors: {'cloudcontrol:GetResource': ResourceNotFoundException}
  expect: no drift

- name: recorder-stopped
  why: Only DescribeConfigurationRecorderStatus shows that recording was stopped.
  source: https://github.com/RhinoSecurityLabs/pacu/tree/master/pacu/modules/detection__disruption
  resourceType: AWS::Config::ConfigurationRecorder
  physicalId: base
  properties: {Name: base, RoleARN: 'arn:aws:iam::123456789012:role/stream'}
  responses:
    cloudcontrol:GetResource:
      TypeName: AWS::Config::ConfigurationRecorder
      ResourceDescription:
        Identifier: base
        Properties: '{"Name": "base", "RoleARN": "arn:aws:iam::123456789012:role/stream"}'
    config:DescribeConfigurationRecorderStatus: {ConfigurationRecordersStatus: [{name: base, recording: false}]}
  expect: finding

- name: recorder-running
  why: A running recorder is not a finding.
  source: https://github.com/RhinoSecurityLabs/pacu/tree/master/pacu/modules/detection__disruption
  resourceType: AWS::Config::ConfigurationRecorder
  physicalId: base
  properties: {Name: base, RoleARN: 'arn:aws:iam::123456789012:role/stream'}
  responses:
    cloudcontrol:GetResource:
      TypeName: AWS::Config::ConfigurationRecorder
      ResourceDescription:
        Identifier: base
        Properties: '{"Name": "base", "RoleARN": "arn:aws:iam::123456789012:role/stream"}'
    config:DescribeConfigurationRecorderStatus: {ConfigurationRecordersStatus: [{name: base, recording: true}]}
  expect: no finding

- name: health-check-disabled
  why: Only GetHealthCheck shows that the check is disabled, and so always healthy.
  source: https://docs.aws.amazon.com/Route53/latest/APIReference/API_HealthCheckConfig.html
  resourceType: AWS::Route53::HealthCheck
  physicalId: 0a1b2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d
  properties: {HealthCheckConfig: {Type: TCP, IPAddress: 198.51.100.7, Port: 443}}
  responses:
    cloudcontrol:GetResource:
      TypeName: AWS::Route53::HealthCheck
      ResourceDescription:
        Identifier: 0a1b2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d
        Properties: '{"HealthCheckConfig": {"Type": "TCP", "IPAddress": "198.51.100.7", "Port": 443}}'
    route53:GetHealthCheck:
      HealthCheck:
        Id: 0a1b2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d
        CallerReference: east
        HealthCheckVersion: 2
        HealthCheckConfig: {Type: TCP, Disabled: true}
  expect: finding

- name: health-check-enabled
  why: An enabled health check is not a finding.
  source: https://docs.aws.amazon.com/Route53/latest/APIReference/API_HealthCheckConfig.html
  resourceType: AWS::Route53::HealthCheck
  physicalId: 0a1b2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d
  properties: {HealthCheckConfig: {Type: TCP, IPAddress: 198.51.100.7, Port: 443}}
  responses:
    cloudcontrol:GetResource:
      TypeName: AWS::Route53::HealthCheck
      ResourceDescription:
        Identifier: 0a1b2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d
        Properties: '{"HealthCheckConfig": {"Type": "TCP", "IPAddress": "198.51.100.7", "Port": 443}}'
    route53:GetHealthCheck:
      HealthCheck:
        Id: 0a1b2c3d-4e5f-4a6b-8c7d-9e0f1a2b3c4d
        CallerReference: east
        HealthCheckVersion: 2
        HealthCheckConfig: {Type: TCP, Disabled: false}
  expect: no finding

- name: associated-web-acl-kept
  why: Cloud Control repeats the identifier, whichever web ACL is associated.
  resourceType: AWS::WAFv2::WebACLAssociation
  physicalId: "arn:aws:apigateway:us-east-1::/restapis/a/stages/b|arn:aws:wafv2:us-east-1:123456789012:regional/webacl/strict/1"
  properties: {ResourceArn: "arn:aws:apigateway:us-east-1::/restapis/a/stages/b", WebACLArn: "arn:aws:wafv2:us-east-1:123456789012:regional/webacl/strict/1"}
  responses:
    cloudcontrol:GetResource:
      ResourceDescription:
        Properties: '{"ResourceArn": "arn:aws:apigateway:us-east-1::/restapis/a/stages/b", "WebACLArn": "arn:aws:wafv2:us-east-1:123456789012:regional/webacl/strict/1"}'
    wafv2:GetWebACLForResource: {WebACL: {ARN: "arn:aws:wafv2:us-east-1:123456789012:regional/webacl/strict/1"}}
  expect: no finding

- name: associated-web-acl-swapped
  why: Cloud Control repeats the identifier, whichever web ACL is associated.
  resourceType: AWS::WAFv2::WebACLAssociation
  physicalId: "arn:aws:apigateway:us-east-1::/restapis/a/stages/b|arn:aws:wafv2:us-east-1:123456789012:regional/webacl/strict/1"
  properties: {ResourceArn: "arn:aws:apigateway:us-east-1::/restapis/a/stages/b", WebACLArn: "arn:aws:wafv2:us-east-1:123456789012:regional/webacl/strict/1"}
  responses:
    cloudcontrol:GetResource:
      ResourceDescription:
        Properties: '{"ResourceArn": "arn:aws:apigateway:us-east-1::/restapis/a/stages/b", "WebACLArn": "arn:aws:wafv2:us-east-1:123456789012:regional/webacl/strict/1"}'
    wafv2:GetWebACLForResource: {WebACL: {ARN: "arn:aws:wafv2:us-east-1:123456789012:regional/webacl/open/2"}}
  expect: finding

- name: associated-web-acl-removed
  why: Cloud Control repeats the identifier, whichever web ACL is associated.
  resourceType: AWS::WAFv2::WebACLAssociation
  physicalId: "arn:aws:apigateway:us-east-1::/restapis/a/stages/b|arn:aws:wafv2:us-east-1:123456789012:regional/webacl/strict/1"
  properties: {ResourceArn: "arn:aws:apigateway:us-east-1::/restapis/a/stages/b", WebACLArn: "arn:aws:wafv2:us-east-1:123456789012:regional/webacl/strict/1"}
  responses:
    cloudcontrol:GetResource:
      ResourceDescription:
        Properties: '{"ResourceArn": "arn:aws:apigateway:us-east-1::/restapis/a/stages/b", "WebACLArn": "arn:aws:wafv2:us-east-1:123456789012:regional/webacl/strict/1"}'
    wafv2:GetWebACLForResource: {}
  expect: finding

- name: stream-file-extension-kept
  why: Firehose returns the extension, although the schema calls it write-only.
  resourceType: AWS::KinesisFirehose::DeliveryStream
  physicalId: clicks
  properties: {ExtendedS3DestinationConfiguration: {Prefix: a/, FileExtension: .json, CustomTimeZone: UTC}}
  responses:
    firehose:DescribeDeliveryStream:
      DeliveryStreamDescription: {Destinations: [{ExtendedS3DestinationDescription: {Prefix: a/, FileExtension: .json}}]}
    firehose:ListTagsForDeliveryStream: {Tags: []}
  expect: no finding

- name: stream-file-extension-removed
  why: Firehose returns the extension, although the schema calls it write-only.
  resourceType: AWS::KinesisFirehose::DeliveryStream
  physicalId: clicks
  properties: {ExtendedS3DestinationConfiguration: {Prefix: a/, FileExtension: .json, CustomTimeZone: UTC}}
  responses:
    firehose:DescribeDeliveryStream:
      DeliveryStreamDescription: {Destinations: [{ExtendedS3DestinationDescription: {Prefix: a/}}]}
    firehose:ListTagsForDeliveryStream: {Tags: []}
  expect: finding

- name: api-version-added
  why: API Gateway gives an API no version.
  resourceType: AWS::ApiGatewayV2::Api
  physicalId: a1b2c3
  properties: {Name: shop, ProtocolType: HTTP}
  responses:
    apigatewayv2:GetApi: {Name: shop, ProtocolType: HTTP, Version: "1"}
    apigatewayv2:GetRoutes: {Items: []}
    apigatewayv2:GetStages: {Items: []}
    apigatewayv2:GetAuthorizers: {Items: []}
    apigatewayv2:GetIntegrations: {Items: []}
  expect: finding

- name: api-version-from-definition
  why: An import takes the version from the definition.
  resourceType: AWS::ApiGatewayV2::Api
  physicalId: a1b2c3
  properties: {Body: {openapi: 3.0.1, info: {title: shop, version: "1"}, paths: {}}}
  responses:
    apigatewayv2:GetApi: {Name: shop, ProtocolType: HTTP, Version: "1"}
    apigatewayv2:GetRoutes: {Items: []}
    apigatewayv2:GetStages: {Items: []}
    apigatewayv2:GetAuthorizers: {Items: []}
    apigatewayv2:GetIntegrations: {Items: []}
  expect: no finding

- name: route-operation-name-added
  why: API Gateway gives a route no operation name.
  resourceType: AWS::ApiGatewayV2::Route
  physicalId: r1
  properties: {ApiId: a1b2c3, RouteKey: GET /}
  responses:
    apigatewayv2:GetRoute: {RouteKey: GET /, OperationName: list}
  expect: finding
