- name: domain-tls-weakened
  why: The domain accepts TLS 1.0, among fields that AWS omits.
  resource:
    resourceType: AWS::ApiGatewayV2::DomainName
    properties:
      DomainName: api.example.org
      DomainNameConfigurations:
      - CertificateArn: arn:aws:acm:eu-west-1:111122223333:certificate/0f0e0d0c-1111-2222-3333-444455556666
        CertificateName: api cert
        EndpointType: REGIONAL
        SecurityPolicy: TLS_1_2
    aws:
      DomainNameConfigurations:
      - CertificateArn: arn:aws:acm:eu-west-1:111122223333:certificate/0f0e0d0c-1111-2222-3333-444455556666
        CertificateName: api cert
        EndpointType: REGIONAL
        SecurityPolicy: TLS_1_0
        IpAddressType: ipv4
      RoutingMode: API_MAPPING_ONLY
  outcome: drifted
  changed: [DomainNameConfigurations]

- name: integration-tls
  why: AWS discards TlsConfig unless the integration uses a VPC link.
  source: https://github.com/go-to-k/cdkd/pull/1623
  resource:
    resourceType: AWS::ApiGatewayV2::Integration
    physicalId: shop
    properties:
      ApiId: a
      IntegrationType: HTTP_PROXY
      IntegrationMethod: ANY
      IntegrationUri: https://example.com
      PayloadFormatVersion: '1.0'
      TlsConfig: {ServerNameToVerify: example.com}
    aws:
      ApiId: a
      IntegrationType: HTTP_PROXY
      IntegrationMethod: ANY
      IntegrationUri: https://example.com
      PayloadFormatVersion: '1.0'
      ConnectionType: INTERNET
  outcome: clean

- name: private-integration-tls-removed
  why: With a VPC link, the removal is real.
  source: https://github.com/go-to-k/cdkd/pull/1623
  resource:
    resourceType: AWS::ApiGatewayV2::Integration
    physicalId: shop
    properties:
      ApiId: a
      IntegrationType: HTTP_PROXY
      IntegrationMethod: ANY
      IntegrationUri: https://example.com
      PayloadFormatVersion: '1.0'
      TlsConfig: {ServerNameToVerify: example.com}
      ConnectionType: VPC_LINK
      ConnectionId: abc123
    aws:
      ApiId: a
      IntegrationType: HTTP_PROXY
      IntegrationMethod: ANY
      IntegrationUri: https://example.com
      PayloadFormatVersion: '1.0'
      ConnectionType: VPC_LINK
      ConnectionId: abc123
  outcome: drifted
  changed: [TlsConfig]

- name: passthrough-of-an-http-api
  why: An HTTP API discards it.
  source: wire/apigatewayv2/websocket-header-and-method-route-selection-stage-description-and-passthrough.json
  resource:
    resourceType: AWS::ApiGatewayV2::Integration
    properties: {IntegrationType: HTTP_PROXY, PassthroughBehavior: NEVER}
    aws: {IntegrationType: HTTP_PROXY}
  outcome: clean

- name: passthrough-set-on-a-websocket-api
  why: It starts as WHEN_NO_MATCH.
  source: wire/apigatewayv2/websocket-integration-empty-template-parameter-cleared-stage-tags-and-not-found.json
  resource:
    resourceType: AWS::ApiGatewayV2::Integration
    properties: {IntegrationType: HTTP}
    aws: {IntegrationType: HTTP, PassthroughBehavior: NEVER}
  outcome: clean
  undeclared: [PassthroughBehavior]

- name: authorizer-removed-from-a-route
  why: Cloud Control does not return the authorizer, but the service does for a route that uses one.
  resource:
    resourceType: AWS::ApiGatewayV2::Route
    properties: {AuthorizationType: JWT, AuthorizerId: a1b2c3}
    aws: {AuthorizationType: JWT}
  outcome: drifted
  changed: [AuthorizerId]
