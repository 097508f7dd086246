- name: data-protection-added
  why: UpdateWebACL resets a block that it omits, so a removal needs no clearing value.
  source: wire/wafv2/webacl-update-omitting-protection-blocks.json
  resourceType: AWS::WAFv2::WebACL
  physicalId: arn:aws:wafv2:us-east-1:123456789012:regional/webacl/shop/11111111-2222-3333-4444-555555555555
  captured: true
  properties: &acl
    Name: shop
    Scope: REGIONAL
    DefaultAction: {Allow: {}}
    VisibilityConfig: {CloudWatchMetricsEnabled: false, MetricName: shop, SampledRequestsEnabled: false}
  responses:
    GetResource: *acl
    GetWebACL: {WebACL: {Name: shop, Id: 11111111-2222-3333-4444-555555555555, DefaultAction: {Allow: {}}}}
  edit:
    GetResource.DataProtectionConfig: &protection
      DataProtections: [{Action: HASH, Field: {FieldType: SINGLE_COOKIE, FieldKeys: [session]}}]
    GetWebACL.WebACL.DataProtectionConfig: *protection
  requests:
    - UpdateResource: [{op: remove, path: /DataProtectionConfig}]

- &moved
  name: rule-moved
  why: Two rules of a web ACL cannot have one name, so the rule must not be at both priorities.
  source: behavioral/cloudformation__wafv2/check_deploy_webacl_update_adding_a_rule_with_a_duplicate_name_rejected_and_rolled_back.py
  resourceType: AWS::WAFv2::WebACL
  physicalId: shop|11111111-2222-3333-4444-555555555555|REGIONAL
  properties: &with-rule
    <<: *acl
    Rules:
      - &rule
        Name: countries
        Priority: 1
        Action: {Block: {}}
        Statement: {GeoMatchStatement: {CountryCodes: [AQ]}}
        VisibilityConfig: {CloudWatchMetricsEnabled: false, MetricName: countries, SampledRequestsEnabled: false}
  responses:
    GetResource: *with-rule
    GetWebACL:
      WebACL:
        Name: shop
        Id: 11111111-2222-3333-4444-555555555555
        DefaultAction: {Allow: {}}
        VisibilityConfig: {CloudWatchMetricsEnabled: false, MetricName: shop, SampledRequestsEnabled: false}
        Rules: [*rule]
  edit: {GetResource.Rules.0.Priority: 5, GetWebACL.WebACL.Rules.0.Priority: 5}
  requests:
    - UpdateResource: [{op: add, path: /Rules, value: [*rule]}]

- <<: *moved
  name: rule-replaced-at-its-priority
  why: Two rules of a web ACL cannot have one priority.
  source: behavioral/wafv2/check_dsw_update_duplicate_rule_priority_rejected.py
  edit:
    GetResource.Rules: &swapped [{<<: *rule, Name: let-in, Action: {Allow: {}}}, {<<: *rule, Priority: 2}]
    GetWebACL.WebACL.Rules: *swapped
  options: ["--only=It:Rules"]
