- name: acl-entry-opened
  why: ReplaceNetworkAclEntry takes the whole entry.
  source: behavioral/ec2/check_op_contract_replace_network_acl_entry.py
  <<: &entry
    resourceType: AWS::EC2::NetworkAclEntry
    physicalId: Shop-It-1
    properties: {NetworkAclId: acl-1, RuleNumber: 100, Protocol: 6, RuleAction: deny, CidrBlock: 0.0.0.0/0, PortRange: {From: 22, To: 22}}
    responses:
      DescribeNetworkAcls:
        NetworkAcls:
          - NetworkAclId: acl-1
            Entries:
              - &ssh {RuleNumber: 100, Egress: false, Protocol: "6", RuleAction: deny, CidrBlock: 0.0.0.0/0, PortRange: {From: 22, To: 22}}
  edit: {DescribeNetworkAcls.NetworkAcls.0.Entries.0.RuleAction: allow}
  requests:
    - ReplaceNetworkAclEntry: {<<: *ssh, NetworkAclId: acl-1}

- name: acl-entry-for-another-protocol-and-family
  why: An entry has either kind of address range, and a TCP entry needs its ports.
  source: behavioral/ec2/check_create_network_acl_entry_cidr_and_ipv6_cidr_mutually_exclusive_rejected.py
  <<: *entry
  edit:
    DescribeNetworkAcls.NetworkAcls.0.Entries.0:
      {RuleNumber: 100, Egress: false, Protocol: "58", RuleAction: allow, Ipv6CidrBlock: "::/0", IcmpTypeCode: {Type: -1, Code: -1}}
  options: ["--only=It:CidrBlock", "--only=It:PortRange", "--only=It:Protocol", "--only=It:RuleAction"]
  requests:
    - ReplaceNetworkAclEntry: {<<: *ssh, NetworkAclId: acl-1}

- name: metadata-tags-disabled-for-a-spaced-key
  why: EC2 does not expose tags in the metadata while a key has a space, so that tag must go first.
  source: behavioral/ec2/check_enabling_metadata_tags_on_an_instance_with_a_spaced_tag_key_rejected.py
  <<: &instance
    resourceType: AWS::EC2::Instance
    physicalId: i-1
    captured: true
  properties: {ImageId: ami-1, MetadataOptions: {InstanceMetadataTags: enabled}, Tags: [&name {Key: Name, Value: web}]}
  responses: &exposed
    DescribeInstances:
      Reservations:
        - Instances:
            - {InstanceId: i-1, ImageId: ami-1, State: {Name: running}, MetadataOptions: {InstanceMetadataTags: enabled}, Tags: [*name]}
  edit: &spaced
    DescribeInstances.Reservations.0.Instances.0.MetadataOptions.InstanceMetadataTags: disabled
    DescribeInstances.Reservations.0.Instances.0.Tags: [*name, &cost {Key: Cost Center, Value: "7"}]
  requests:
    - DeleteTags: {Resources: [i-1], Tags: [{Key: Cost Center}]}
    - ModifyInstanceMetadataOptions: {InstanceId: i-1, InstanceMetadataTags: enabled}

- name: metadata-tags-with-a-spaced-key-that-stays
  why: EC2 does not expose tags in the metadata while a key has a space.
  source: behavioral/ec2/check_enabling_metadata_tags_on_an_instance_with_a_spaced_tag_key_rejected.py
  <<: *instance
  properties: {ImageId: ami-1, MetadataOptions: {InstanceMetadataTags: enabled}, Tags: [*name]}
  responses: *exposed
  edit: *spaced
  options: ["--only=It:MetadataOptions"]
  requests: []
  says: Remove or rename that tag first
  status: 2

- name: metadata-tags-enabled-in-place-of-a-spaced-key
  why: EC2 rejects a key with a space while tags are in the metadata, so that must be turned off first.
  source: behavioral/ec2/check_adding_a_spaced_tag_key_to_an_instance_with_metadata_tags_enabled_rejected.py
  <<: *instance
  properties: {ImageId: ami-1, MetadataOptions: {InstanceMetadataTags: disabled}, Tags: [*name, *cost]}
  responses:
    DescribeInstances:
      Reservations:
        - Instances:
            - {InstanceId: i-1, ImageId: ami-1, State: {Name: running}, MetadataOptions: {InstanceMetadataTags: disabled}, Tags: [*name, *cost]}
  edit:
    DescribeInstances.Reservations.0.Instances.0.MetadataOptions.InstanceMetadataTags: enabled
    DescribeInstances.Reservations.0.Instances.0.Tags: [*name]
  requests:
    - ModifyInstanceMetadataOptions: {InstanceId: i-1, InstanceMetadataTags: disabled}
    - CreateTags: {Resources: [i-1], Tags: [*cost]}

- name: acl-entry-narrowed
  why: A narrower entry may be a response to an incident, so only a request that selects it reverts it.
  <<: *entry
  properties: {NetworkAclId: acl-1, RuleNumber: 100, Protocol: 6, RuleAction: allow, CidrBlock: 0.0.0.0/0, PortRange: {From: 22, To: 22}}
  edit: {}
  requests: []
  says: KEPT unless selected by path
  status: 2

- name: acl-entry-replaced-by-a-block
  why: With the action held back, the template's port would be denied.
  <<: *entry
  properties: {NetworkAclId: acl-1, RuleNumber: 100, Protocol: 6, RuleAction: allow, CidrBlock: 0.0.0.0/0, PortRange: {From: 0, To: 443}}
  edit: {}
  requests: []
  says: Select all findings of the entry
  status: 2

- name: acl-entry-for-another-icmp-type
  why: The request calls the template's Icmp IcmpTypeCode.
  source: behavioral/ec2/check_network_acl_entry_ipv6_cidr_and_icmp_type_code_round_trip.py
  <<: *entry
  properties: {NetworkAclId: acl-1, RuleNumber: 100, Protocol: 1, RuleAction: allow, CidrBlock: 10.0.0.0/8, Icmp: &ping {Type: 8, Code: 0}}
  responses:
    DescribeNetworkAcls:
      NetworkAcls:
        - NetworkAclId: acl-1
          Entries:
            - &icmp {RuleNumber: 100, Egress: false, Protocol: "1", RuleAction: allow, CidrBlock: 10.0.0.0/8, IcmpTypeCode: *ping}
  edit: {DescribeNetworkAcls.NetworkAcls.0.Entries.0.IcmpTypeCode.Type: -1}
  options: ["--only=It:Icmp"]
  requests:
    - ReplaceNetworkAclEntry: {<<: *icmp, NetworkAclId: acl-1}

- name: volume-made-multi-attach
  why: Only a Provisioned IOPS volume can have Multi-Attach.
  source: behavioral/ec2/check_multiattach_modify_of_an_io2_volume_to_gp3_is_refused_until_the_flag_is_cleared.py
  resourceType: AWS::EC2::Volume
  physicalId: vol-1
  properties: &volume {AvailabilityZone: us-east-1a, Size: 100, VolumeType: gp3, Iops: 3000}
  responses:
    GetResource: {<<: *volume, VolumeId: vol-1, MultiAttachEnabled: false}
  edit: {GetResource.VolumeType: io2, GetResource.MultiAttachEnabled: true}
  options: ["--only=It:VolumeType"]
  requests:
    - UpdateResource: [{op: add, path: /MultiAttachEnabled, value: false}, {op: add, path: /VolumeType, value: gp3}]
