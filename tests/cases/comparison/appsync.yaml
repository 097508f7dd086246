- name: appsync-pipeline-function-order
  why: Pipeline order is execution order; here the data fetch moved before the authorisation step.
  resource:
    resourceType: AWS::AppSync::Resolver
    properties:
      ApiId: apiexample00000000000000
      TypeName: Query
      FieldName: invoice
      Kind: PIPELINE
      PipelineConfig: {Functions: [fnauthz0000000000000000000, fnfetch0000000000000000000]}
    observedProperties:
      ApiId: apiexample00000000000000
      TypeName: Query
      FieldName: invoice
      Kind: PIPELINE
      PipelineConfig: {Functions: [fnauthz0000000000000000000, fnfetch0000000000000000000]}
    aws:
      ApiId: apiexample00000000000000
      TypeName: Query
      FieldName: invoice
      Kind: PIPELINE
      PipelineConfig: {Functions: [fnfetch0000000000000000000, fnauthz0000000000000000000]}
  outcome: drifted
  changed: [PipelineConfig]

- name: role-of-an-unsigned-http-source
  why: AppSync discards a role that signs nothing.
  source: wire/appsync/appsync-update-data-source-http-authorization-type-enum.json
  resource:
    resourceType: AWS::AppSync::DataSource
    properties: {Type: HTTP, HttpConfig: {Endpoint: "https://example.com"}, ServiceRoleArn: "arn:aws:iam::111122223333:role/source"}
    aws: {Type: HTTP, HttpConfig: {Endpoint: "https://example.com"}}
  outcome: clean

- name: role-removed-from-a-signed-http-source
  why: A source that signs keeps its role.
  source: wire/appsync/appsync-update-data-source-http-authorization-type-enum.json
  resource:
    resourceType: AWS::AppSync::DataSource
    properties: {Type: HTTP, HttpConfig: {Endpoint: "https://example.com", AuthorizationConfig: {AuthorizationType: AWS_IAM}}, ServiceRoleArn: "arn:aws:iam::111122223333:role/source"}
    aws: {Type: HTTP, HttpConfig: {Endpoint: "https://example.com", AuthorizationConfig: {AuthorizationType: AWS_IAM}}}
  outcome: drifted
  changed: [ServiceRoleArn]

- name: signing-added-to-an-http-source
  why: AppSync signs nothing by itself.
  source: wire/appsync/appsync-update-data-source-http-authorization-type-enum.json
  resource:
    resourceType: AWS::AppSync::DataSource
    properties: {Type: HTTP, HttpConfig: {Endpoint: "https://example.com"}}
    aws: {Type: HTTP, HttpConfig: {Endpoint: "https://example.com", AuthorizationConfig: {AuthorizationType: AWS_IAM}}}
  outcome: clean
  undeclared: [HttpConfig]

- name: batching-added-to-a-resolver
  why: A resolver starts without batching.
  source: wire/appsync/appsync-update-resolver-max-batch-size-bounds.json
  resource:
    resourceType: AWS::AppSync::Resolver
    properties: {FieldName: orders}
    aws: {FieldName: orders, MaxBatchSize: 2000}
  outcome: clean
  undeclared: [MaxBatchSize]
