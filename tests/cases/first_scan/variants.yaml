- name: expression-of-a-jwt-authorizer
  why: API Gateway stores the expression of a JWT authorizer, although only other authorizers use it.
  source: wire/apigatewayv2/jwt-querystring-authorizer-read-back-and-delete.json
  <<: &authorizer
    resourceType: AWS::ApiGatewayV2::Authorizer
    physicalId: a1
    properties: {ApiId: api, Name: jwt, AuthorizerType: JWT, IdentityValidationExpression: "^a$", AuthorizerResultTtlInSeconds: 60}
  responses:
    apigatewayv2:GetAuthorizer: {Name: jwt, AuthorizerType: JWT, IdentityValidationExpression: "^a$"}
  expect: no finding

- name: expression-of-a-jwt-authorizer-edited
  why: A value that AWS returns is compared.
  <<: *authorizer
  responses:
    apigatewayv2:GetAuthorizer: {Name: jwt, AuthorizerType: JWT, IdentityValidationExpression: "^b$"}
  expect: finding

- name: route-selection-of-an-http-api
  why: AWS documents the only expression of an HTTP API with braces, and returns it without them.
  source: wire/apigatewayv2/websocket-header-and-method-route-selection-stage-description-and-passthrough.json
  resourceType: AWS::ApiGatewayV2::Api
  physicalId: api
  properties:
    Name: shop
    ProtocolType: HTTP
    RouteSelectionExpression: "${request.method} ${request.path}"
    ApiKeySelectionExpression: $request.header.x-api-key
  responses:
    apigatewayv2:GetApi:
      Name: shop
      ProtocolType: HTTP
      RouteSelectionExpression: $request.method $request.path
      ApiKeySelectionExpression: $request.header.x-api-key
    apigatewayv2:GetAuthorizers: {Items: []}
    apigatewayv2:GetIntegrations: {Items: []}
    apigatewayv2:GetRoutes: {Items: []}
    apigatewayv2:GetStages: {Items: []}
  expect: no finding

- name: authorizer-of-an-open-route
  why: A template can name an authorizer for a route that uses none.
  resourceType: AWS::ApiGatewayV2::Route
  physicalId: r1
  properties: {ApiId: api, RouteKey: GET /, AuthorizationType: NONE, AuthorizerId: a1}
  responses:
    apigatewayv2:GetRoute: {RouteKey: GET /, AuthorizationType: NONE}
  expect: no finding

- name: encrypted-memcached
  why: Memcached has encryption in transit too (CreateCacheCluster reference).
  resourceType: AWS::ElastiCache::CacheCluster
  physicalId: cache
  properties: {Engine: memcached, TransitEncryptionEnabled: true}
  responses:
    elasticache:DescribeCacheClusters:
      CacheClusters: [{CacheClusterId: cache, ARN: "arn:aws:elasticache:us-east-1:123456789012:cluster:cache", Engine: memcached, TransitEncryptionEnabled: true}]
    elasticache:ListTagsForResource: {TagList: []}
  expect: no finding
