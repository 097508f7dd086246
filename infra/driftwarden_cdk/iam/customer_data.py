"""Read actions that return a customer's data or credentials instead of configuration."""

from typing import Final

_DENIED: Final = {
    "aiops": ("ListFacts", "ListInvestigationE*"),
    "batch": ("DescribeJobs",),
    "bedrock": ("ListFlowEx*", "ListInvocation*", "ListKnowledgeBaseD*"),
    "chime": ("DescribeAppInstanceUserE*", "DescribeChannelM*"),
    "cloudtrail": ("ListInsightsData",),
    "codecommit": ("ListFile*",),
    "datazone": ("ListConnections", "ListConversations", "ListTimeSeries*"),
    "directconnect": ("Describe*Loa", "DescribeRouter*"),
    "dms": ("Describe*AssessmentResults",),
    "ec2": ("DescribeClientVpnCon*", "DescribeConversion*", "DescribeImport*", "DescribeSpotInstanceR*"),
    "ecs": ("DescribeTasks",),
    "eks": ("DescribeEksAnywhere*",),
    "gamelift": (
        "DescribeFleetEvents",
        "DescribeGameSessionD*",
        "DescribeGameSessionP*",
        "DescribeGameSessions",
        "DescribeMatchmaking",
        "DescribePlayer*",
    ),
    "iot": ("ListRetained*",),
    "lex": (
        "DescribeBotRec*",
        "DescribeBotRes*",
        "DescribeExport",
        "DescribeTest*",
        "List*Utterances",
        "ListSession*",
        "ListTest*",
    ),
    "logs": ("DescribeQueries", "ListAnomalies"),
    "macie2": ("ListResourceProfile*",),
    "mediaconnect": ("Describe*Thumbnail",),
    "medialive": ("Describe*Thumbnail*", "DescribeChannel"),
    "quicksight": ("DescribeAssetBundle*", "Describe*JobResult", "DescribeUser", "List*Answers", "ListUser*"),
    "redshift": ("Describe*Quer*", "DescribeAuth*"),
    "sms-voice": ("DescribeOptedOut*", "Describe*FieldValues", "List*Overrides"),
    "sns": ("ListEndpoints*", "List*PhoneNumbers*"),
    "ssm-incidents": ("ListIncident*", "ListTimeline*"),
    "sso-directory": ("DescribeUserBy*", "DescribeUsers"),
    "xray": ("ListRetrieved*",),
}

DENIED_ACTIONS: Final = tuple(f"{service}:{name}" for service, names in _DENIED.items() for name in names)
"""Patterns of what the default role's wildcards would allow and no reader needs."""
