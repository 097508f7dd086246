- name: record-that-declares-no-multivalue-answer
  why: Route 53 rejects MultiValueAnswer if it is false.
  source: wire/route53/record-routing-policy-change-batch-refusals.json
  resourceType: AWS::Route53::RecordSet
  physicalId: www.example.com
  properties: {HostedZoneId: Z1, Name: www.example.com., Type: A, TTL: "60", ResourceRecords: [192.0.2.1], MultiValueAnswer: false}
  responses:
    ListResourceRecordSets:
      ResourceRecordSets: [&simple {Name: www.example.com., Type: A, TTL: 60, ResourceRecords: [{Value: 192.0.2.1}]}]
  edit: {ListResourceRecordSets.ResourceRecordSets.0.TTL: 600}
  requests:
    - ChangeResourceRecordSets:
        HostedZoneId: Z1
        ChangeBatch: {Changes: [{Action: UPSERT, ResourceRecordSet: *simple}]}
