"""Comparison rules based on property names, for cases where the registry schema is incomplete or wrong."""

import re
from collections.abc import Mapping

from driftwarden.resources.spec.comparison import ComparisonKind

ORDERED_LISTS = frozenset(
    {
        "Args",
        "Arguments",
        "BucketColumns",
        "CacheBehaviors",
        "Classifiers",
        "ClusteringKeyColumns",
        "Columns",
        "Command",
        "Commands",
        "ContactIds",
        "ContainerArguments",
        "ContainerEntrypoint",
        "CorsRules",
        "DistributionSegments",
        "DnsSearchDomains",
        "DnsServers",
        "DomainNameServers",
        "EntryPoint",
        "EnvironmentFiles",
        "EvaluateOnExit",
        "FirstEntries",
        "FunctionList",
        "Functions",
        "Groupings",
        "InitContainers",
        "KeySchema",
        "LastEntries",
        "Layers",
        "MediaTailorPlaybackConfigurations",
        "Overrides",
        "PartitionKeyColumns",
        "PartitionKeys",
        "PlacementStrategies",
        "PlacementStrategy",
        "PreferredCacheClusterAZs",
        "Processors",
        "RecordColumns",
        "ReplicaAvailabilityZones",
        "ReservationTypes",
        "RoutingRules",
        "SkewedColumnNames",
        "SkewedColumnValues",
        "SlotPriorities",
        "SortColumns",
        "Stages",
        "StatefulRules",
        "Steps",
        "TargetCapacityTypes",
        "TerminationPolicies",
        "TransformationConfigurations",
        "TransformerConfig",
        "TransitionEvents",
        "Upstreams",
    }
)
"""Lists whose order is significant, even if a schema marks them as unordered."""

POSSIBLY_ORDERED_LIST = re.compile(
    r"(Order|Priorit(y|ies)|Hierarch(y|ies)|Gradient|Colors|Coordinates|Columns?|Column(Names|Types)|Fields?"
    r"|FieldNames|Layers?|LayerIds|Rules?|RuleList|RecipeList|Header|Setup|Configure|Deploy|Undeploy|Shutdown|Args?"
    r"|Arguments|Entry[Pp]oints?|Commands?|Scripts?|Sqls|Statements?|Steps|Stages|Phases|Actions?|Processors?"
    r"|Transform(ation)?s?|Transformers?|Pipelines?|Functions|Servers|DnsIps|IpAddresses|Path|Paths|InstanceTypes"
    r"|PathParameterValues|Overrides|Hooks|Messages|Prompts?|Sections?|Items|Sheets|Visuals|Widgets|Children"
    r"|EvaluateOnExit|Containers|GroupBy|PrimaryKeys|UniqueKeys|PartitionKey|Branches|Scenarios?|Examples|Levels|Values"
    r"|Preferences|Sequence|Chain|Fallbacks|Components|Workflows|Mappers|Interceptors)$"
)
"""Name suffixes of lists that are compared in order unless the schema marks them as unordered."""

IDENTITY_FIELDS = ("Id", "Name", "Key", "Type")
"""Fields that identify list elements, provided that their values are unique."""

UNORDERED_LISTS = frozenset(
    {
        "AllowedInstanceTypes",  # a filter
        "AvailabilityZones",  # placement options
        "BlockDeviceMappings",  # each names its device
        "CapacityProviderStrategy",  # weights, and each names its provider
        "CountryCodes",  # at any depth of a WAF rule
        "Dimensions",  # each names itself
        "Domains",  # independent entries
        "EventCategories",  # a filter
        "ExcludedInstanceTypes",  # a filter
        "ExcludedRules",  # at any depth of a WAF rule
        "Groups",  # memberships
        "Headers",  # header names, or conditions that must all match
        "Principals",  # grantees
        "ResourceTypes",  # a filter
        "Resources",  # a scope
        "RuleActionOverrides",  # at any depth of a WAF rule
        "SubnetIds",  # placement options
        "TagSpecifications",  # one for each kind of resource
        "Types",  # a choice
    }
)
"""Lists that are unordered unless declared otherwise.

Add a name here if it occurs in at least four resource types, or at arbitrary depth in one. Declare other
lists with their resource type.
"""

ARN_LIST = re.compile(r"[a-z](Arns|ARNs|ArnList)$")
"""Names of ARN lists, which are unordered."""

HEADER_LISTS = frozenset(
    {
        "AccessControlAllowHeaders",
        "AllowHeaders",
        "AllowMethods",
        "AllowedHeaders",
        "AllowedRequestHeaders",
        "AllowedResponseHeaders",
        "ExcludedHeaders",
        "ExposeHeaders",
        "ExposedHeaders",
        "Headers",
        "IncludedHeaders",
    }
)
"""Unordered, case-insensitive lists of HTTP header names (RFC 9110, section 5.1) or CORS methods."""

HEADER_NAMES = frozenset({("SingleHeader", "Name"), ("SingleQueryArgument", "Name")})
"""Paths of header and query argument names that AWS WAF stores in lowercase."""

LOWER_CASING_SERVICES = frozenset(
    {"RDS", "DocDB", "Neptune", "Redshift", "ElastiCache", "MemoryDB", "DAX", "DMS"}
)
DATABASE_NAME = re.compile(
    r"(Identifiers?|(Group|Cluster|Cache|Snapshot|ACL)Name|GroupId|ClusterId|UserIds?|SourceIds|StaticMembers)$"
)
"""Identifiers that the database services store in lowercase, such as `DBSubnetGroupName`."""

FILTER = re.compile(r"(Filters?|Dimensions?|Targets?|Conditions?|Expression|Criteri(a|on)|Match)$")
"""Names of filter objects, whose `Values` are unordered alternatives."""

SELECTOR = re.compile(rf"{FILTER.pattern}|Scope|Select|Operator|Trigger")
"""Names of objects whose `Tags` select other resources."""

IAM_ACTION = re.compile(r"[a-z][a-z0-9-]*:([A-Z][A-Za-z0-9]*\*?|\*)")
"""An IAM action, such as `quicksight:DescribeDashboard`. Lists of actions are unordered."""

ENUM_VALUE = re.compile(r"[A-Z][A-Z0-9_]*")
"""An uppercase enum value. Services fill in default lists of these."""

PLACEMENT = re.compile(
    r"((Subnets?|AvailabilityZones?|SecurityGroups?|Networks?|Volumes?|Addresses|Regions|Accounts)(Ids|Mappings)?"
    r"|GroupSet|NetworkInterfaces|(IpAddress|Storage)Types|BlockDeviceMappings|Attributes|Versions)$"
)
"""Placement and platform lists that services fill in when the template omits them, such as `SubnetIds`."""

PASSWORD_KEY = re.compile(r"(?!encrypted)[\w.-]*password", re.IGNORECASE)
"""Keys that AWS never adds to a map. Glue returns a declared `PASSWORD` as `ENCRYPTED_PASSWORD`."""

SECURITY_GROUPS = re.compile(r"(SecurityGroup(s|Ids)|GroupSet)$")
"""Security group lists. A resource that declares none gets exactly one: the VPC's default group."""

SECURITY_GROUP_SOURCE = re.compile(r"LaunchTemplate|NetworkInterfaces|SecurityGroup|^Source\w+Identifier")
"""Properties through which a resource can receive security groups indirectly."""

SETTINGS_DOCUMENT = re.compile(r"(Settings|Options|Configuration|Details|Metadata)$")
"""Free-form objects that services return complete, with a default for every setting."""

AWS_MANAGED_KEY = re.compile(r"(^|:)alias/aws/")
"""Alias of an AWS managed KMS key, which services use by default."""

OPT_IN_FLAG = re.compile(
    r"^((Enable|Disable)[A-Z]|Privileged|Insecure|AllowUnauth|PubliclyAccessible|Use[A-Z]\w+Credentials)"
    r"|^(AllowClassicFlow|AnonymousAuth|DataTrace|Ignore(Client)?Certificate)"
    r"|(Protection(Enabled)?|[a-z](Disabled|Suspended))$"
)
"""Names of flags that default to false, such as `EnableKeyRotation` or `DeletionProtection`."""

TOGGLE_VALUES = frozenset({"enabled", "disabled", "enable", "disable", "active", "inactive", "on", "off"})
"""On/off values that services accept in any case and return in their own."""

_ARN_OR_ROLE = re.compile(r"(Arn|ARN|ArnList|Role|Role(Name|ARN|Arn)|InstanceProfile|SecretId)s?$")
_KMS_KEY = re.compile(r"(K[Mm][Ss]|Master|Encryption)Key(I[dD]|Identifier|Arn|ARN)?$")
_COMPUTE_RESOURCE = re.compile(r"\.(Cluster|ComputeEnvironment|Job(Definition|Queue)|TaskDefinition)$")
_RESOURCE_NAME = re.compile(r"\.(Cluster|EventBus|Function|Stream|SnsTopic)Name$")
_RESOURCE_ID = re.compile(r"(HostedZoneId|Identifiers?)$")
_ADDRESS_RANGE = re.compile(
    r"((Cidr|CIDR)(s|Ip|Ipv6|IP|Blocks?|List)?|IpRange|Ipv6(Prefix(es)?|AddressRange))$"
)
_IP_ADDRESS = re.compile(r"(?<!Mail)(?<!mail)Address(es)?$")
_DOMAIN = re.compile(r"(D(NS|ns)Name|Domains?|DomainNames?|HostedZoneName|CNAMEs|Host[Nn]ame)$")
_TIME = re.compile(r"(Date|Time|Timestamp|[a-z]At)$")
_CERTIFICATE = re.compile(r"(Certificate(Body|Chain|Data|Pem|PEM)?|EncodedKey|PublicKey)$")

KINDS_BY_NAME: tuple[tuple[re.Pattern[str], ComparisonKind], ...] = (
    (_ARN_OR_ROLE, ComparisonKind.RESOURCE),  # .TopicArn
    (_KMS_KEY, ComparisonKind.RESOURCE),  # .KmsMasterKeyId
    (_COMPUTE_RESOURCE, ComparisonKind.RESOURCE),  # .JobQueue
    (_RESOURCE_NAME, ComparisonKind.RESOURCE),  # .FunctionName
    (_RESOURCE_ID, ComparisonKind.RESOURCE),  # .DBClusterIdentifier
    (_ADDRESS_RANGE, ComparisonKind.NETWORK),  # .DestinationCidrBlock
    (_IP_ADDRESS, ComparisonKind.NETWORK),  # .PrivateIpAddress, but not .EmailAddress
    (_DOMAIN, ComparisonKind.DNS_NAME),  # .AliasTarget.DNSName
    (_TIME, ComparisonKind.INSTANT),  # .ExpiresAt
    (_CERTIFICATE, ComparisonKind.PEM),  # .CertificateChain
    (re.compile(r"Thumbprint(s|List)?$"), ComparisonKind.CASELESS),
    (re.compile(r"Schedule\.?Expression$"), ComparisonKind.SCHEDULE),
    (re.compile(r"\.Principal$"), ComparisonKind.PRINCIPAL),
)
"""Comparison kinds by dotted path suffix, used when neither the declaration nor the schema gives one."""

KINDS_BY_FORMAT: Mapping[str, ComparisonKind] = {
    "date-time": ComparisonKind.INSTANT,
    "timestamp": ComparisonKind.INSTANT,
    "ipv4-network": ComparisonKind.NETWORK,
    "ipv6-network": ComparisonKind.NETWORK,
}
"""Comparison kinds by the schema's `format`."""

RANK_FIELDS = ("Priority", "Order", "RunOrder", "rulePriority")
"""Fields that rank list elements explicitly, making the list's order irrelevant."""

WINDOW = re.compile(r"(Maintenance|Backup|Snapshot)Window$")
"""Time windows such as `Mon:03:00-Mon:04:00`, which the database services store in lowercase."""

DEPLOY_INPUT = re.compile(
    r"AssumeRoleRegion|AutoPublish|BlockPublicPolicy|CallAs|FinalSnapshotName|Force(UpdateEnabled)?"
    r"|OperationPreferences|PeerRoleArn|PendingWindowInDays|UpdateMethod|WaitFor\w+|\w+On(Update|\w*Deletion)"
)
"""Write-only properties that only control a deploy or deletion, such as `PendingWindowInDays`."""

CREDENTIAL = re.compile(
    r"(Password|AuthToken|OAuthToken|AccessToken|SecretToken|HECToken|AccessKey|ClientSecret|PrivateKey|SharedSecret)$",
    re.IGNORECASE,
)
"""Credential fields that AWS never returns, even if the schema does not mark them as write-only."""

DOCUMENT = re.compile(
    r"(?<!Redrive)(?<!RedriveAllow)(?<!Delivery)(?<!Archive)(?<!Replay)(Policy|PolicyDocument"
    r"|PolicyText|Policies"
    r"|Pattern|Definition|DefinitionString|Body|Schema|J(son|SON))$"
)
"""JSON documents, such as `KeyPolicy`. AWS adds no keys to them and distinguishes 5 from "5"."""

EVENT_PATTERN = re.compile(r"(Pattern|FilterPolicy)$")
"""Event and message filters, whose lists are unordered alternatives.

See Amazon EventBridge, "Event patterns", and Amazon SNS, "Subscription filter policies".
"""

ORDERED_OPERATORS = frozenset({"numeric"})
"""Event pattern operators whose list is ordered, such as `[">", 0, "<=", 5]`."""

ENABLED_FLAG = re.compile(r"^(Enabled?|IsEnabled|enabled?)$")
IP_VERSION = re.compile(r"([Ii][Pp]AddressType|NetworkType|IpDiscovery|IpFamily)$")
"""Fields that select the IP version. They default to IPv4."""

STATUS_FIELDS = frozenset({"Status", "State"})
DISABLED_VALUES = frozenset({"disabled", "off"})
"""Status fields, and the values that disable the object containing them."""

RESOURCE_STATUS = re.compile(r"(.*?)(?:Desired)?(?:State|Status)")
"""`State`, `DesiredState` or `FlowStatus`. The group is what has the status: `Flow`."""
STOPPED_VALUES = DISABLED_VALUES | {"inactive", "paused", "stopped", "suspended"}
"""Status values of a stopped resource. None of them is a default."""

FIELD_ALIASES = {
    "Eq": "Equals",
    "Neq": "NotEquals",
    "Gt": "GreaterThan",
    "Gte": "GreaterThanOrEqual",
    "Lt": "LessThan",
    "Lte": "LessThanOrEqual",
}
FIELD_ALIASES |= {new: old for old, new in FIELD_ALIASES.items()}
"""Maps deprecated criterion fields to their replacements, and the reverse."""

SERVICE_RESOLVED_VALUES = frozenset({"LATEST", "INTELLIGENT-TIERING"})
"""Values that the service replaces with a concrete choice."""

OLD_FARGATE_PLATFORMS = frozenset({"1.1.0", "1.2.0", "1.3.0"})
"""Versions that LATEST does not resolve to (Amazon ECS Developer Guide, "Fargate platform versions")."""

OPAQUE = re.compile(
    r"(Values?|Variables|Commands?|Args|Arguments|EntryPoint|Input|Templates?|Content|Description|Comment"
    r"|Message|MessageBody|(?<!Policy)Text|Code|BuildSpec|Script|UserData|SecretString|ZipFile|InlineCode|Payload"
    r"|Format|Query"
    r"|QueryString)$"
)
"""User-authored strings that are compared byte for byte, even if they contain JSON."""

NAME_VALUE_FIELDS = (
    ("Name", "Value"),
    ("Key", "Value"),
    ("Name", "ValueFrom"),
    ("ParameterName", "ParameterValue"),
    ("ParameterKey", "ParameterValue"),
)
"""Field names of name-value pairs. A list of such pairs represents a map and is unordered."""

AWS_MANAGED_FIELDS = frozenset(
    {
        "CreatedAt",
        "CreatedDate",
        "CreatedTime",
        "CreationDate",
        "CreationTime",
        "LastModifiedAt",
        "LastModifiedDate",
        "LastModifiedTime",
        "LastUpdateTime",
        "LastUpdatedAt",
        "LastUpdatedTime",
        "LastUplinkReceivedAt",
        "OwnerId",
        "RevisionId",
        "UpdatedAt",
    }
)
"""Fields that only AWS writes, at any depth. Excludes names that some types accept as input (`Status`)."""
