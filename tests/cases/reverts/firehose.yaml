- name: prefix-added
  why: UpdateDestination keeps a field that the request omits.
  source: behavioral/firehose/check_elasticsearch_retry_duration_defaults_and_survives_an_update_that_omits_it.py
  <<: &stream
    resourceType: AWS::KinesisFirehose::DeliveryStream
    physicalId: clicks
    captured: true
    properties:
      DeliveryStreamName: clicks
      ExtendedS3DestinationConfiguration: &bucket
        BucketARN: arn:aws:s3:::shop-clicks
        RoleARN: arn:aws:iam::123456789012:role/delivery
    responses:
      DescribeDeliveryStream:
        DeliveryStreamDescription:
          DeliveryStreamName: clicks
          DeliveryStreamStatus: ACTIVE
          DeliveryStreamType: DirectPut
          Destinations:
            - ExtendedS3DestinationDescription: &destination
                <<: *bucket
                BufferingHints: {SizeInMBs: 64, IntervalInSeconds: 300}
                CompressionFormat: UNCOMPRESSED
                S3BackupMode: Disabled
      GetResource:
        DeliveryStreamName: clicks
        DeliveryStreamType: DirectPut
        ExtendedS3DestinationConfiguration: *destination
  edit:
    DescribeDeliveryStream.DeliveryStreamDescription.Destinations.0.ExtendedS3DestinationDescription.Prefix: test/
    GetResource.ExtendedS3DestinationConfiguration.Prefix: test/
  requests:
    - UpdateResource: [{op: add, path: /ExtendedS3DestinationConfiguration/Prefix, value: ""}]

- name: transformation-added
  why: UpdateDestination keeps an omitted block, and drops the processors if the block is disabled.
  source: behavioral/firehose/check_processing_configuration_parameter_normalization_and_update_replaces_block.py
  <<: *stream
  edit:
    DescribeDeliveryStream.DeliveryStreamDescription.Destinations.0.ExtendedS3DestinationDescription.ProcessingConfiguration: &processing
      Enabled: true
      Processors:
        - Type: Lambda
          Parameters: [{ParameterName: LambdaArn, ParameterValue: "arn:aws:lambda:us-east-1:123456789012:function:copy"}]
    GetResource.ExtendedS3DestinationConfiguration.ProcessingConfiguration: *processing
  requests:
    - UpdateResource:
        - {op: add, path: /ExtendedS3DestinationConfiguration/ProcessingConfiguration/Enabled, value: false}
        - {op: remove, path: /ExtendedS3DestinationConfiguration/ProcessingConfiguration/Processors}

- name: dynamic-partitioning-differs
  why: Firehose does not turn dynamic partitioning on or off in an existing stream.
  source: wire/firehose/update-destination-disable-dynamic-partitioning.json
  <<: *stream
  edit:
    DescribeDeliveryStream.DeliveryStreamDescription.Destinations.0.ExtendedS3DestinationDescription.DynamicPartitioningConfiguration: {Enabled: true}
    GetResource.ExtendedS3DestinationConfiguration.DynamicPartitioningConfiguration: {Enabled: true}
  requests: []
  says: dynamic partitioning can only be
  status: 2

- name: backup-enabled
  why: Firehose does not turn off the backup to S3.
  source: wire/firehose/update-destination-rejects-disabling-enabled-s3-backup.json
  <<: *stream
  edit:
    DescribeDeliveryStream.DeliveryStreamDescription.Destinations.0.ExtendedS3DestinationDescription.S3BackupMode: Enabled
    GetResource.ExtendedS3DestinationConfiguration.S3BackupMode: Enabled
  requests: []
  says: cannot be turned off
  status: 2
