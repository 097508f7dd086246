- name: fleet-resized
  why: ModifyInstanceFleet needs both capacities, although only one changes.
  source: wire/emr/instance-fleet-cluster-list-and-resize.json
  resourceType: AWS::EMR::Cluster
  physicalId: j-1
  properties: {Name: reports, Instances: {CoreInstanceFleet: {TargetOnDemandCapacity: 2}}}
  responses:
    DescribeCluster: {Cluster: {Id: j-1, Name: reports, Status: {State: WAITING}, InstanceCollectionType: INSTANCE_FLEET}}
    ListInstanceFleets: {InstanceFleets: [{Id: if-1, InstanceFleetType: CORE, TargetOnDemandCapacity: 2, TargetSpotCapacity: 0}]}
  edit: {ListInstanceFleets.InstanceFleets.0.TargetOnDemandCapacity: 1}
  requests:
    - ModifyInstanceFleet:
        ClusterId: j-1
        InstanceFleet: {InstanceFleetId: if-1, TargetOnDemandCapacity: 2, TargetSpotCapacity: 0}

- name: cluster-made-visible
  why: EMR accepts the request to hide a cluster, which stays visible.
  source: wire/emr/cluster-tags-visibility-and-node-replacement.json
  resourceType: AWS::EMR::Cluster
  physicalId: j-1
  properties: {VisibleToAllUsers: false}
  responses:
    DescribeCluster: {Cluster: {Id: j-1, VisibleToAllUsers: false}}
  edit: {DescribeCluster.Cluster.VisibleToAllUsers: true}
  requests: []
  says: EMR ignores a request to hide a cluster
  status: 2
