- name: enrichment-template-added
  why: UpdatePipe keeps an omitted template, and removes an empty one.
  source: behavioral/pipes/check_update_pipe_empty_enrichment_input_template_passes_the_raw_record_to_the_enrichment.py
  resourceType: AWS::Pipes::Pipe
  physicalId: orders
  captured: true
  properties: &pipe
    Name: orders
    RoleArn: arn:aws:iam::123456789012:role/pipe
    Source: arn:aws:sqs:us-east-1:123456789012:in
    Enrichment: arn:aws:lambda:us-east-1:123456789012:function:enrich
    Target: arn:aws:sqs:us-east-1:123456789012:out
  responses:
    GetResource: {<<: *pipe, EnrichmentParameters: {}}
    DescribePipe: {Name: orders}
  edit: {GetResource.EnrichmentParameters: {InputTemplate: <$.body>}}
  requests:
    - UpdateResource: [{op: add, path: /EnrichmentParameters/InputTemplate, value: ""}]
