- name: ipv6-assignment-without-a-range
  why: A subnet without an IPv6 range cannot assign IPv6 addresses.
  source: behavioral/ec2/check_modify_subnet_attribute_assign_ipv6_without_ipv6_cidr_rejected.py
  resourceType: AWS::EC2::Subnet
  physicalId: subnet-1
  properties: &subnet {VpcId: vpc-1, AssignIpv6AddressOnCreation: true}
  responses:
    DescribeSubnets:
      Subnets:
        - <<: *subnet
          SubnetId: subnet-1
          Ipv6CidrBlockAssociationSet: [{Ipv6CidrBlock: "2001:db8::/64", Ipv6CidrBlockState: {State: associated}}]
  edit:
    DescribeSubnets.Subnets.0.AssignIpv6AddressOnCreation: false
    DescribeSubnets.Subnets.0.Ipv6CidrBlockAssociationSet: []
  requests: []
  says: only in a subnet that has an IPv6 range
  status: 2

- name: spaced-tag-key-while-the-metadata-has-tags
  why: An instance that exposes its tags rejects a key with a space.
  source: behavioral/ec2/check_adding_a_spaced_tag_key_to_an_instance_with_metadata_tags_enabled_rejected.py
  resourceType: AWS::EC2::Instance
  physicalId: i-1
  properties: &tagged {Tags: [{Key: Cost Center, Value: shop}]}
  responses:
    DescribeInstances:
      Reservations: [{Instances: [{<<: *tagged, InstanceId: i-1, MetadataOptions: {InstanceMetadataTags: disabled}}]}]
  edit:
    DescribeInstances.Reservations.0.Instances.0.Tags: []
    DescribeInstances.Reservations.0.Instances.0.MetadataOptions.InstanceMetadataTags: enabled
  options: ["--only=It:Tags"]
  requests: []
  says: Disable InstanceMetadataTags
  status: 2

- name: address-of-an-instance-with-two-interfaces
  why: An instance id does not say which interface gets the address.
  source: behavioral/ec2/check_associate_address_by_instance_id_with_two_interfaces_rejected.py
  resourceType: AWS::EC2::EIP
  physicalId: 192.0.2.1|eipalloc-1
  properties: {InstanceId: i-1}
  responses:
    DescribeAddresses: {Addresses: [{AllocationId: eipalloc-1, PublicIp: 192.0.2.1, InstanceId: i-1}]}
    DescribeInstances:
      Reservations: [{Instances: [{NetworkInterfaces: [{NetworkInterfaceId: eni-1}, {NetworkInterfaceId: eni-2}]}]}]
  edit: {DescribeAddresses.Addresses.0.InstanceId: i-2}
  captured: true
  requests: []
  says: several network interfaces
  status: 2

- name: provisioned-billing-with-a-vector-index
  why: A table with a vector index cannot switch to provisioned capacity.
  source: behavioral/dynamodb/check_update_table_vector_index_requires_pay_per_request.py
  resourceType: AWS::DynamoDB::Table
  physicalId: orders
  properties: &table {ProvisionedThroughput: {ReadCapacityUnits: 5, WriteCapacityUnits: 5}}
  responses:
    DescribeTable: {Table: {<<: *table, TableName: orders, TableArn: "arn:aws:dynamodb:us-east-1:123456789012:table/orders"}}
  edit:
    DescribeTable.Table.BillingModeSummary: {BillingMode: PAY_PER_REQUEST}
    DescribeTable.Table.ProvisionedThroughput: {ReadCapacityUnits: 0, WriteCapacityUnits: 0}
    DescribeTable.Table.VectorIndexes: [{IndexName: similar}]
  requests: []
  says: Delete the vector index
  status: 2

- name: lambda-authorization-without-its-function
  why: AppSync rejects the type AWS_LAMBDA without the authorizer's settings.
  source: behavioral/appsync__lambda/check_update_graphql_api_to_aws_lambda_without_authorizer_config_rejected.py
  resourceType: AWS::AppSync::GraphQLApi
  physicalId: shop
  properties:
    Name: shop
    AuthenticationType: AWS_LAMBDA
    LambdaAuthorizerConfig: {AuthorizerUri: &function "arn:aws:lambda:us-east-1:123456789012:function:check"}
  responses:
    GetGraphqlApi:
      graphqlApi: &graphql
        {apiId: shop, name: shop, authenticationType: AWS_LAMBDA, lambdaAuthorizerConfig: {authorizerUri: *function}}
  edit:
    GetGraphqlApi.graphqlApi.authenticationType: API_KEY
    GetGraphqlApi.graphqlApi.lambdaAuthorizerConfig: null
  captured: true
  options: ["--only=It:AuthenticationType"]
  requests:
    - UpdateGraphqlApi: {<<: *graphql, xrayEnabled: false}

- name: http-integration-replaced-by-a-function
  why: Only a Lambda proxy integration has the payload format 2.0.
  source: behavioral/apigatewayv2/check_http_proxy_payload_format_version_2_rejected.py
  resourceType: AWS::ApiGatewayV2::Integration
  physicalId: int1
  properties: &proxy {ApiId: a1b2c3, IntegrationType: HTTP_PROXY, IntegrationUri: "https://example.com", PayloadFormatVersion: "1.0"}
  responses:
    GetIntegration: {IntegrationType: HTTP_PROXY, IntegrationUri: "https://example.com", PayloadFormatVersion: "1.0"}
  edit:
    GetIntegration: {IntegrationType: AWS_PROXY, IntegrationUri: *function, PayloadFormatVersion: "2.0"}
  options: ["--only=It:IntegrationType", "--only=It:IntegrationUri"]
  requests:
    - UpdateIntegration: {<<: *proxy, IntegrationId: int1}

- name: behavior-reverted-without-its-origin
  why: CloudFront rejects a cache behavior whose target is no origin.
  source: behavioral/cloudfront/check_update_distribution_missing_origin_or_oversized_comment_rejected.py
  resourceType: AWS::CloudFront::Distribution
  physicalId: E1
  properties:
    DistributionConfig:
      Enabled: true
      Origins: [&origin {Id: site, DomainName: example.com}]
      DefaultCacheBehavior: &behavior {TargetOriginId: site, ViewerProtocolPolicy: https-only}
  responses:
    GetDistributionConfig:
      ETag: one
      DistributionConfig:
        {CallerReference: shop, Comment: "", Enabled: true, Origins: {Quantity: 1, Items: [*origin]}, DefaultCacheBehavior: *behavior}
  edit:
    GetDistributionConfig.DistributionConfig.Origins.Items: [{Id: other, DomainName: example.net}]
    GetDistributionConfig.DistributionConfig.DefaultCacheBehavior.TargetOriginId: other
  options: ["--only=It:DistributionConfig.DefaultCacheBehavior.TargetOriginId"]
  requests: []
  says: the origin site, which the distribution would not have
  status: 2

- name: badge-reverted-without-its-source
  why: A project with an S3 source cannot have a badge.
  source: behavioral/codebuild__s3/check_update_project_badge_on_s3_source_rejected.py
  resourceType: AWS::CodeBuild::Project
  physicalId: shop
  properties: {BadgeEnabled: true, Source: {Type: GITHUB, Location: &repository "https://example.com/shop.git"}}
  responses:
    BatchGetProjects: {projects: [{name: shop, badge: {badgeEnabled: true}, source: {type: GITHUB, location: *repository}}]}
  edit:
    BatchGetProjects.projects.0.badge.badgeEnabled: false
    BatchGetProjects.projects.0.source: {type: S3, location: shop/source.zip}
  options: ["--only=It:BadgeEnabled"]
  requests: []
  says: cannot have a badge
  status: 2

- name: replica-whose-name-is-taken
  why: Secrets Manager accepts the request, and then marks the replica as failed.
  source: behavioral/secretsmanager/check_replicate_secret_refuses_a_name_collision_until_force_overwrite.py
  resourceType: AWS::SecretsManager::Secret
  physicalId: &secret "arn:aws:secretsmanager:us-east-1:123456789012:secret:shop-AbCdEf"
  properties: {Name: shop, ReplicaRegions: &regions [{Region: eu-west-1}]}
  responses:
    DescribeSecret: {Name: shop, ReplicationStatus: [{Region: eu-west-1, Status: Failed, StatusMessage: the name is taken}]}
  edit: {DescribeSecret.ReplicationStatus: []}
  requests:
    - ReplicateSecretToRegions: {SecretId: *secret, AddReplicaRegions: *regions}
  says: the replication to eu-west-1 failed
  status: 2
