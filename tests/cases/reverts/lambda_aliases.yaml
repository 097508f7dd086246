- name: traffic-split-added
  why: UpdateAlias keeps the weights unless it gets an empty list of them.
  source: wire/lambda/alias-routing-cleared-three-ways.json
  <<: &alias
    resourceType: AWS::Lambda::Alias
    physicalId: arn:aws:lambda:us-east-1:123456789012:function:checkout:live
  properties: &live {FunctionName: checkout, Name: live, FunctionVersion: "1"}
  responses:
    GetResource: *live
  edit:
    GetResource.RoutingConfig: &split {AdditionalVersionWeights: [{FunctionVersion: "3", FunctionWeight: 0.1}]}
  requests:
    - UpdateResource: [{op: add, path: /RoutingConfig/AdditionalVersionWeights, value: []}]

- name: latest-replaced-by-a-split
  why: An alias of $LATEST cannot have weights.
  source: behavioral/lambda/check_weighted_alias_on_latest_primary_rejected.py
  <<: *alias
  properties: &latest {FunctionName: checkout, Name: live, FunctionVersion: $LATEST}
  responses:
    GetResource: *latest
  edit: {GetResource.FunctionVersion: "2", GetResource.RoutingConfig: *split}
  options: ["--only=It:FunctionVersion"]
  requests:
    - UpdateResource:
        - {op: add, path: /FunctionVersion, value: $LATEST}
        - {op: add, path: /RoutingConfig/AdditionalVersionWeights, value: []}

- name: version-moved-into-the-split
  why: The version of an alias cannot be one of its additional versions.
  source: wire/lambda/alias-routing-weights-naming-own-version.json
  <<: *alias
  properties: *live
  responses:
    GetResource: *live
  edit:
    GetResource.FunctionVersion: "2"
    GetResource.RoutingConfig: {AdditionalVersionWeights: [{FunctionVersion: "1", FunctionWeight: 0.1}]}
  options: ["--only=It:FunctionVersion"]
  requests:
    - UpdateResource:
        - {op: add, path: /FunctionVersion, value: "1"}
        - {op: add, path: /RoutingConfig/AdditionalVersionWeights, value: []}

- &raised
  name: reserved-concurrency-below-an-alias
  why: Lambda rejects a reserved concurrency below the total provisioned concurrency.
  source: behavioral/lambda/check_provisioned_concurrency_is_capped_by_reserved_concurrency.py
  resourceType: AWS::Lambda::Function
  physicalId: checkout
  properties: {ReservedConcurrentExecutions: 5}
  responses:
    GetFunction:
      Configuration: {FunctionName: checkout, FunctionArn: "arn:aws:lambda:us-east-1:123456789012:function:checkout", State: Active}
      Concurrency: {ReservedConcurrentExecutions: 5}
    GetFunctionConcurrency: {ReservedConcurrentExecutions: 5}
    GetPolicy: ResourceNotFoundException
  edit:
    <<: &twenty
      GetFunction.Concurrency.ReservedConcurrentExecutions: 20
      GetFunctionConcurrency.ReservedConcurrentExecutions: 20
    ListProvisionedConcurrencyConfigs:
      ProvisionedConcurrencyConfigs: [{RequestedProvisionedConcurrentExecutions: 3}, {RequestedProvisionedConcurrentExecutions: 3}]
  requests: []
  says: Lower the provisioned concurrency first
  status: 2

- <<: *raised
  name: reserved-concurrency-equal-to-an-alias
  why: Lambda accepts a reserved concurrency that equals the total provisioned concurrency.
  edit:
    <<: *twenty
    ListProvisionedConcurrencyConfigs: {ProvisionedConcurrencyConfigs: [{RequestedProvisionedConcurrentExecutions: 5}]}
  requests: &lowered
    - PutFunctionConcurrency: {FunctionName: checkout, ReservedConcurrentExecutions: 5}
  says: 1 reverted
  status: 0

- <<: *raised
  name: reserved-concurrency-without-the-listing
  why: A caller who cannot list the provisioned concurrency can still revert.
  edit: {<<: *twenty, ListProvisionedConcurrencyConfigs: AccessDeniedException}
  requests: *lowered
  says: 1 reverted
  status: 0
