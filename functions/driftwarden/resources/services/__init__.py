"""Resource type declarations, with one module or package for each AWS service.

The registry finds each `ResourceType` that has a public name, such as `QUEUE` in `sqs.py`. Start reading a
module there: the functions above it are the readers, converters and rules that it names.

`resources/spec/__init__.py` defines the terms, and `types.py` and `prop.py` beside it explain each field.
"""
