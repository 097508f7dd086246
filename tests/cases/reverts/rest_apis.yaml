- name: edge-api-made-private
  why: A private API can become regional, but not edge-optimized.
  source: behavioral/apigateway/check_endpoint_type_edge_to_regional_update_and_private_to_edge_rejected.py
  <<: &api
    resourceType: AWS::ApiGateway::RestApi
    physicalId: a1b2c3d4e5
  properties: &edge {Name: shop, EndpointConfiguration: {Types: [EDGE]}}
  responses:
    GetResource: {<<: *edge, RestApiId: a1b2c3d4e5}
  edit: {GetResource.EndpointConfiguration.Types: [PRIVATE]}
  requests: []
  says: Make it regional first
  status: 2

- name: regional-api-made-private
  why: Only a private API can have VPC endpoints.
  source: behavioral/apigateway__ec2/check_regional_api_naming_own_vpc_endpoint_rejected.py
  <<: *api
  properties: &regional {Name: shop, EndpointConfiguration: {Types: [REGIONAL]}}
  responses:
    GetResource: {<<: *regional, RestApiId: a1b2c3d4e5}
  edit: {GetResource.EndpointConfiguration: {Types: [PRIVATE], VpcEndpointIds: [vpce-1]}}
  options: ["--only=It:EndpointConfiguration.Types"]
  requests:
    - UpdateResource:
        - {op: add, path: /EndpointConfiguration/Types, value: [REGIONAL]}
        - {op: add, path: /EndpointConfiguration/VpcEndpointIds, value: []}

- name: compression-added
  why: An empty value turns compression off.
  source: wire/apigateway/rest-api-compression-size-empty-string-patch-value.json
  <<: *api
  properties: *regional
  responses:
    GetResource: {<<: *regional, RestApiId: a1b2c3d4e5}
  edit: {GetResource.MinimumCompressionSize: 100}
  requests:
    - UpdateRestApi:
        restApiId: a1b2c3d4e5
        patchOperations: [{op: replace, path: /minimumCompressionSize, value: ""}]

- &uncached
  name: authorizer-cache-and-source-removed
  why: A cache needs an identity source, so one request must restore both.
  source: wire/apigateway/authorizer-ttl-zero-waives-identity-source-requirement.json
  resourceType: AWS::ApiGateway::Authorizer
  physicalId: au1
  properties: {RestApiId: a1b2c3d4e5, Name: check, Type: REQUEST, AuthorizerResultTtlInSeconds: 60, IdentitySource: method.request.header.Key}
  responses:
    GetAuthorizer: {id: au1, name: check, type: REQUEST, authorizerResultTtlInSeconds: 60, identitySource: method.request.header.Key}
  edit: {GetAuthorizer.authorizerResultTtlInSeconds: 0, GetAuthorizer.identitySource: null}
  options: ["--only=It:AuthorizerResultTtlInSeconds", "--only=It:IdentitySource"]
  requests:
    - UpdateAuthorizer:
        restApiId: a1b2c3d4e5
        authorizerId: au1
        patchOperations:
          - {op: replace, path: /authorizerResultTtlInSeconds, value: "60"}
          - {op: replace, path: /identitySource, value: method.request.header.Key}

- <<: *uncached
  name: authorizer-cache-without-its-source
  why: API Gateway rejects a cache for an authorizer without an identity source.
  options: ["--only=It:AuthorizerResultTtlInSeconds"]
  requests: []
  says: only for an authorizer with an IdentitySource
  status: 2

- &mapped
  name: added-stage-with-a-base-path-mapping
  why: API Gateway does not delete a stage that a custom domain maps to.
  source: behavioral/apigateway/check_delete_stage_with_base_path_mapping_conflict.py
  <<: *api
  properties: *regional
  responses:
    GetResource: {<<: *regional, RestApiId: a1b2c3d4e5}
    GetStages: {item: []}
    GetDomainNames: {items: [{domainName: api.example.com}]}
    GetBasePathMappings: {items: [{basePath: v2, restApiId: a1b2c3d4e5, stage: beta}]}
  edit: {GetStages.item: [{stageName: beta}]}
  options: ["--only=It:Stages.beta"]
  requests: []
  says: Remove the mapping from api.example.com
  status: 2

- <<: *mapped
  name: added-stage-beside-a-mapped-one
  why: Only a mapping to the stage itself keeps it.
  edit: {GetStages.item: [{stageName: test}]}
  options: ["--only=It:Stages.test"]
  requests: &delete-stage
    - DeleteStage: {restApiId: a1b2c3d4e5, stageName: test}
  says: ""
  status: 0

- <<: *mapped
  name: added-stage-whose-domains-cannot-be-listed
  why: A caller who may delete the stage need not be allowed to list the domains.
  edit: {GetStages.item: [{stageName: test}], GetDomainNames: AccessDeniedException}
  options: ["--only=It:Stages.test"]
  requests: *delete-stage
  says: ""
  status: 0
