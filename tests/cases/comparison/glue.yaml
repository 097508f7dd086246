- name: glue-iceberg-keys-on-template-baseline
  why: With no snapshot, only the declared key is judged. A revert that writes the whole map from the template would erase the Iceberg pointers and lose
    the table.
  resource:
    resourceType: AWS::Glue::Table
    properties:
      DatabaseName: lake
      CatalogId: '111122223333'
      TableInput: {Name: trips, Parameters: {classification: parquet}}
    aws:
      DatabaseName: lake
      CatalogId: '111122223333'
      TableInput:
        Name: trips
        Parameters:
          classification: csv
          table_type: ICEBERG
          metadata_location: s3://lake-example/trips/metadata/00007.json
  outcome: drifted
  changed: [TableInput]

- name: glue-script-moved
  why: The job runs a script from another bucket.
  resource:
    resourceType: AWS::Glue::Job
    properties:
      Name: j
      Role: glue-role
      Command: {Name: glueetl, ScriptLocation: 's3://b/s.py'}
      GlueVersion: '4.0'
      NumberOfWorkers: 2
      WorkerType: G.1X
    aws:
      Name: j
      Role: arn:aws:iam::111122223333:role/glue-role
      Command:
        Name: glueetl
        ScriptLocation: s3://elsewhere/s.py
        PythonVersion: '3'
      GlueVersion: '4.0'
      NumberOfWorkers: 2
      WorkerType: G.1X
      Timeout: 2880
  outcome: drifted
  changed: [Command]

- name: glue-input-format-case
  why: 'A Java class name is case-sensitive: every query fails.'
  resource:
    resourceType: AWS::Glue::Table
    properties:
      DatabaseName: lake
      CatalogId: '111122223333'
      TableInput:
        Name: clicks
        StorageDescriptor:
          InputFormat: org.apache.hadoop.mapred.TextInputFormat
          Location: s3://lake/clicks/
    observedProperties:
      DatabaseName: lake
      CatalogId: '111122223333'
      TableInput:
        Name: clicks
        StorageDescriptor:
          InputFormat: org.apache.hadoop.mapred.TextInputFormat
          Location: s3://lake/clicks/
    aws:
      DatabaseName: lake
      CatalogId: '111122223333'
      TableInput:
        Name: clicks
        StorageDescriptor:
          InputFormat: org.apache.hadoop.mapred.textinputformat
          Location: s3://lake/clicks/
  outcome: drifted
  changed: [TableInput]

- name: iceberg-column-marks
  why: Writers also annotate the columns.
  resource:
    resourceType: AWS::Glue::Table
    physicalId: lake|sales
    properties:
      DatabaseName: lake
      TableInput:
        Name: sales
        TableType: EXTERNAL_TABLE
        StorageDescriptor:
          Location: s3://shop-lake/sales
          Columns: [{Name: sku, Type: string}]
      OpenTableFormatInput: {IcebergInput: {MetadataOperation: CREATE}}
    observedProperties:
      DatabaseName: lake
      TableInput:
        Name: sales
        TableType: EXTERNAL_TABLE
        StorageDescriptor:
          Location: s3://shop-lake/sales
          Columns: [{Name: sku, Type: string}]
        Description: ''
        PartitionKeys: []
        Parameters:
          table_type: ICEBERG
          metadata_location: s3://shop-lake/sales/metadata/00000-a.metadata.json
    aws:
      DatabaseName: lake
      TableInput:
        Name: sales
        TableType: EXTERNAL_TABLE
        StorageDescriptor:
          Location: s3://shop-lake/sales
          Columns:
          - Name: sku
            Type: string
            Parameters:
              iceberg.field.id: '1'
              iceberg.field.optional: 'true'
              iceberg.field.current: 'true'
        Description: ''
        PartitionKeys: []
        Parameters:
          table_type: ICEBERG
          metadata_location: s3://shop-lake/sales/metadata/00412-c.metadata.json
          previous_metadata_location: s3://shop-lake/sales/metadata/00411-b.metadata.json
  outcome: clean

- name: database-description-added
  why: Glue writes no description.
  source: wire/glue/database-rename-onto-existing-name.json
  resource:
    resourceType: AWS::Glue::Database
    properties: {DatabaseInput: {Name: sales}}
    aws: {DatabaseInput: {Name: sales, Description: mine}}
  outcome: clean
  undeclared: [DatabaseInput]
