- name: monitor-paused
  why: The update handler keeps a property that the model omits, so the patch must set the default.
  resourceType: AWS::InternetMonitor::Monitor
  physicalId: m
  properties: {MonitorName: m, MaxCityNetworksToMonitor: 1}
  responses:
    GetResource: {MonitorName: m, MaxCityNetworksToMonitor: 1, Status: ACTIVE, Resources: []}
  edit: {GetResource.Status: INACTIVE}
  options: [--strict, "--only=It:Status"]
  requests:
    - UpdateResource: [{op: add, path: /Status, value: ACTIVE}]

- name: api-binary-types
  why: Cloud Control's update does not remove binary media types, so the revert must call API Gateway.
  resourceType: AWS::ApiGateway::RestApi
  physicalId: a1b2c3d4e5
  properties: {Name: shop}
  responses:
    GetResource:
      RestApiId: a1b2c3d4e5
      RootResourceId: r1
      Name: shop
      SecurityPolicy: TLS_1_0
      ApiKeySourceType: HEADER
      DisableExecuteApiEndpoint: false
      EndpointConfiguration: {IpAddressType: ipv4, Types: [EDGE]}
      Tags: []
    GetResources: {items: [{id: r1, path: /}]}
    GetRestApi: {id: a1b2c3d4e5, name: shop}
  edit: {GetResource.BinaryMediaTypes: [image/png]}
  options: [--strict, "--only=It:BinaryMediaTypes"]
  requests:
    - UpdateRestApi:
        restApiId: a1b2c3d4e5
        patchOperations: [{op: remove, path: /binaryMediaTypes/image~1png, value: ""}]
