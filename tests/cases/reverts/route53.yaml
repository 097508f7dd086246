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

- name: simple-record-replaced-by-weighted-records
  why: A simple record cannot exist beside weighted ones, and none of those may be overwritten.
  source: behavioral/route53/check_record_without_set_identifier_at_the_name_and_type_of_a_weighted_set_rejected.py
  resourceType: AWS::Route53::RecordSet
  physicalId: www.example.com
  properties: {HostedZoneId: Z1, Name: www.example.com., Type: A, TTL: "60", ResourceRecords: [192.0.2.1]}
  responses:
    ListResourceRecordSets: {ResourceRecordSets: [*simple]}
  edit:
    ListResourceRecordSets.ResourceRecordSets:
      - {<<: *simple, SetIdentifier: blue, Weight: 1, ResourceRecords: [{Value: 192.0.2.2}]}
      - {<<: *simple, SetIdentifier: green, Weight: 1, ResourceRecords: [{Value: 192.0.2.3}]}
  requests: []
  says: records with a routing policy have replaced the simple record
  status: 2
