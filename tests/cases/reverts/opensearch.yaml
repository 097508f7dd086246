- name: dual-stack-enabled
  why: A dual-stack domain cannot return to IPv4.
  source: behavioral/opensearch/check_dual_stack_domain_endpoint_answers_aaaa_with_ipv6_and_ip_address_type_cannot_revert_to_ipv4.py
  <<: &domain
    resourceType: AWS::OpenSearchService::Domain
    physicalId: search
    captured: true
    properties: &declared
      DomainName: search
      IPAddressType: ipv4
      AdvancedSecurityOptions: {Enabled: false}
      NodeToNodeEncryptionOptions: {Enabled: false}
    responses:
      GetResource: *declared
      DescribeDomain: {DomainStatus: {DomainName: search, DomainProcessingStatus: Active}}
    requests: []
    status: 2
  edit: {GetResource.IPAddressType: dualstack}
  says: cannot return to IPv4

- name: node-encryption-enabled
  why: Node-to-node encryption cannot be turned off.
  source: &permanent behavioral/opensearch/check_albos_fgac_and_node_to_node_encryption_cannot_be_disabled_once_enabled.py
  <<: *domain
  edit: {GetResource.NodeToNodeEncryptionOptions.Enabled: true}
  says: node-to-node encryption cannot be turned off

- name: access-control-enabled
  why: Fine-grained access control cannot be turned off.
  source: *permanent
  <<: *domain
  edit: {GetResource.AdvancedSecurityOptions.Enabled: true}
  says: fine-grained access control cannot be turned off
