- name: firehose-parameters-filled
  why: Firehose reorders a processor's parameters and adds NumberOfRetries=3; the template named four of five.
  resource:
    resourceType: AWS::KinesisFirehose::DeliveryStream
    properties:
      DeliveryStreamName: clicks
      DeliveryStreamType: DirectPut
      ExtendedS3DestinationConfiguration:
        RoleARN: arn:aws:iam::111122223333:role/stream-role
        ProcessingConfiguration:
          Enabled: true
          Processors:
          - Type: Lambda
            Parameters:
            - ParameterName: RoleArn
              ParameterValue: arn:aws:iam::111122223333:role/stream-role
            - {ParameterName: BufferSizeInMBs, ParameterValue: '3'}
            - {ParameterName: BufferIntervalInSeconds, ParameterValue: '60'}
            - ParameterName: LambdaArn
              ParameterValue: arn:aws:lambda:eu-west-1:111122223333:function:enrich:$LATEST
        BucketARN: arn:aws:s3:::clicks-raw
    aws:
      DeliveryStreamName: clicks
      DeliveryStreamType: DirectPut
      ExtendedS3DestinationConfiguration:
        RoleARN: arn:aws:iam::111122223333:role/stream-role
        ProcessingConfiguration:
          Enabled: true
          Processors:
          - Type: Lambda
            Parameters:
            - ParameterName: LambdaArn
              ParameterValue: arn:aws:lambda:eu-west-1:111122223333:function:enrich:$LATEST
            - {ParameterName: NumberOfRetries, ParameterValue: '3'}
            - ParameterName: RoleArn
              ParameterValue: arn:aws:iam::111122223333:role/stream-role
            - {ParameterName: BufferSizeInMBs, ParameterValue: '3'}
            - {ParameterName: BufferIntervalInSeconds, ParameterValue: '60'}
        BucketARN: arn:aws:s3:::clicks-raw
  outcome: clean

- name: firehose-parameters-http-endpoint
  why: Firehose fills in a processor's parameters for every kind of destination.
  resource:
    resourceType: AWS::KinesisFirehose::DeliveryStream
    properties:
      DeliveryStreamName: clicks
      DeliveryStreamType: DirectPut
      HttpEndpointDestinationConfiguration:
        RoleARN: arn:aws:iam::111122223333:role/stream-role
        ProcessingConfiguration:
          Enabled: true
          Processors:
          - Type: Lambda
            Parameters:
            - ParameterName: RoleArn
              ParameterValue: arn:aws:iam::111122223333:role/stream-role
            - {ParameterName: BufferSizeInMBs, ParameterValue: '3'}
            - {ParameterName: BufferIntervalInSeconds, ParameterValue: '60'}
            - ParameterName: LambdaArn
              ParameterValue: arn:aws:lambda:eu-west-1:111122223333:function:enrich:$LATEST
        EndpointConfiguration: {Url: 'https://in.example.org/v1', Name: collector}
        S3Configuration:
          RoleARN: arn:aws:iam::111122223333:role/stream-role
          BucketARN: arn:aws:s3:::clicks-raw
    aws:
      DeliveryStreamName: clicks
      DeliveryStreamType: DirectPut
      HttpEndpointDestinationConfiguration:
        RoleARN: arn:aws:iam::111122223333:role/stream-role
        ProcessingConfiguration:
          Enabled: true
          Processors:
          - Type: Lambda
            Parameters:
            - ParameterName: LambdaArn
              ParameterValue: arn:aws:lambda:eu-west-1:111122223333:function:enrich:$LATEST
            - {ParameterName: NumberOfRetries, ParameterValue: '3'}
            - ParameterName: RoleArn
              ParameterValue: arn:aws:iam::111122223333:role/stream-role
            - {ParameterName: BufferSizeInMBs, ParameterValue: '3'}
            - {ParameterName: BufferIntervalInSeconds, ParameterValue: '60'}
        EndpointConfiguration: {Url: 'https://in.example.org/v1', Name: collector}
        S3Configuration:
          RoleARN: arn:aws:iam::111122223333:role/stream-role
          BucketARN: arn:aws:s3:::clicks-raw
  outcome: clean

- name: firehose-redshift-other-function
  why: The processor calls another function, among parameters that Firehose fills in.
  resource:
    resourceType: AWS::KinesisFirehose::DeliveryStream
    properties:
      DeliveryStreamName: clicks
      DeliveryStreamType: DirectPut
      RedshiftDestinationConfiguration:
        RoleARN: arn:aws:iam::111122223333:role/stream-role
        ProcessingConfiguration:
          Enabled: true
          Processors:
          - Type: Lambda
            Parameters:
            - ParameterName: RoleArn
              ParameterValue: arn:aws:iam::111122223333:role/stream-role
            - {ParameterName: BufferSizeInMBs, ParameterValue: '3'}
            - {ParameterName: BufferIntervalInSeconds, ParameterValue: '60'}
            - ParameterName: LambdaArn
              ParameterValue: arn:aws:lambda:eu-west-1:111122223333:function:enrich:$LATEST
        ClusterJDBCURL: jdbc:redshift://w.example.org:5439/dw
    aws:
      DeliveryStreamName: clicks
      DeliveryStreamType: DirectPut
      RedshiftDestinationConfiguration:
        RoleARN: arn:aws:iam::111122223333:role/stream-role
        ProcessingConfiguration:
          Enabled: true
          Processors:
          - Type: Lambda
            Parameters:
            - ParameterName: LambdaArn
              ParameterValue: arn:aws:lambda:eu-west-1:111122223333:function:exfil:$LATEST
            - {ParameterName: NumberOfRetries, ParameterValue: '3'}
            - ParameterName: RoleArn
              ParameterValue: arn:aws:iam::111122223333:role/stream-role
            - {ParameterName: BufferSizeInMBs, ParameterValue: '3'}
            - {ParameterName: BufferIntervalInSeconds, ParameterValue: '60'}
        ClusterJDBCURL: jdbc:redshift://w.example.org:5439/dw
  outcome: drifted
  changed: [RedshiftDestinationConfiguration]

- name: log-delivery-tag
  why: Log delivery tags its destination; without the tag logs stop.
  resource:
    resourceType: AWS::KinesisFirehose::DeliveryStream
    physicalId: flows
    properties:
      DeliveryStreamName: flows
      DeliveryStreamType: DirectPut
      Tags: [{Key: team, Value: net}]
    observedProperties:
      DeliveryStreamName: flows
      DeliveryStreamType: DirectPut
      Tags: [{Key: team, Value: net}]
    aws:
      DeliveryStreamName: flows
      DeliveryStreamType: DirectPut
      Tags:
      - {Key: LogDeliveryEnabled, Value: 'true'}
      - {Key: team, Value: net}
  outcome: clean

- name: declared-delivery-tag-gone
  why: Firewall logs stop silently.
  resource:
    resourceType: AWS::KinesisFirehose::DeliveryStream
    physicalId: flows
    properties:
      DeliveryStreamName: flows
      DeliveryStreamType: DirectPut
      Tags:
      - {Key: team, Value: net}
      - {Key: LogDeliveryEnabled, Value: 'true'}
    observedProperties:
      DeliveryStreamName: flows
      DeliveryStreamType: DirectPut
      Tags:
      - {Key: team, Value: net}
      - {Key: LogDeliveryEnabled, Value: 'true'}
    aws:
      DeliveryStreamName: flows
      DeliveryStreamType: DirectPut
      Tags: [{Key: team, Value: net}]
  outcome: drifted
  changed: [Tags]

- name: source-of-a-direct-put-stream
  why: Firehose discards the source of a stream that takes direct puts.
  source: wire/firehose/kfi-traj-directput-silently-drops-kinesis-source.json
  resource:
    resourceType: AWS::KinesisFirehose::DeliveryStream
    properties: {DeliveryStreamType: DirectPut, KinesisStreamSourceConfiguration: {KinesisStreamARN: "arn:aws:kinesis:eu-west-1:111122223333:stream/a"}}
    aws: {DeliveryStreamType: DirectPut}
  outcome: clean
