- name: fleet-enum-in-capitals
  why: EMR returns its lower-case enums in capitals, with underscores.
  resource:
    resourceType: AWS::EMR::InstanceFleetConfig
    properties: {LaunchSpecifications: {SpotSpecification: {AllocationStrategy: lowest-price}}}
    aws: {LaunchSpecifications: {SpotSpecification: {AllocationStrategy: LOWEST_PRICE}}}
  outcome: clean

- name: task-fleet-enum-in-capitals
  why: The same applies to a cluster's own fleets.
  resource:
    resourceType: AWS::EMR::Cluster
    properties: {Instances: {TaskInstanceFleets: [{ResizeSpecifications: {SpotResizeSpecification: {AllocationStrategy: capacity-optimized}}}]}}
    aws: {Instances: {TaskInstanceFleets: [{ResizeSpecifications: {SpotResizeSpecification: {AllocationStrategy: CAPACITY_OPTIMIZED}}}]}}
  outcome: clean

- name: other-allocation-strategy
  why: Another strategy is an edit in any spelling.
  resource:
    resourceType: AWS::EMR::Cluster
    properties: {Instances: {TaskInstanceFleets: [{ResizeSpecifications: {SpotResizeSpecification: {AllocationStrategy: capacity-optimized}}}]}}
    aws: {Instances: {TaskInstanceFleets: [{ResizeSpecifications: {SpotResizeSpecification: {AllocationStrategy: LOWEST_PRICE}}}]}}
  outcome: drifted
  changed: [Instances]
