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
