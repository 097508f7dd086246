"""SNS topics for alerts, alarms, approvals, stack owners, pagers and chat channels."""

import hashlib
from collections.abc import Iterable

import aws_cdk as cdk
from aws_cdk import aws_iam as iam
from aws_cdk import aws_kms as kms
from aws_cdk import aws_sns as sns
from aws_cdk import aws_sns_subscriptions as subscriptions
from aws_cdk import aws_sqs as sqs
from constructs import Construct

from driftwarden.notifications.publish.sns import get_owner_topic_name, get_owner_topic_prefix

from ..config.defaults import DeploymentDefaults
from ..iam.scanner import get_chat_topic_name


class NotificationTopic(Construct):
    """Encrypted SNS topic with email, HTTPS and SQS subscriptions.

    Subscribed queues are not managed here; their own policy must allow `sqs:SendMessage` from the topic.
    Subscriptions have no filter policy, because SNS does not promise the attributes of a message with
    `MessageStructure=json` (SNS Developer Guide, "Amazon SNS message attributes").
    """

    def __init__(
        self,
        scope: Construct,
        construct_id: str,
        *,
        key: kms.IKey,
        subscribers: Iterable[str],
        name: str | None = None,
    ) -> None:
        super().__init__(scope, construct_id)
        self.topic = sns.Topic(
            self, "Topic", topic_name=name, display_name="Driftwarden", master_key=key, enforce_ssl=True
        )
        _subscribe(self.topic, subscribers)


class AlarmTopic(Construct):
    """Unencrypted SNS topic to which the CloudWatch alarms publish.

    SNS refuses to publish if a topic's key is disabled (`KMSDisabled` in the API reference of Publish), and
    the alarms must be able to report the loss of the deployment's key. CloudWatch cannot publish through
    `alias/aws/sns`. An alarm has the names of stacks and metrics, but no value of a resource, so nothing
    else may be sent here.
    """

    def __init__(self, scope: Construct, construct_id: str, *, subscribers: Iterable[str]) -> None:
        super().__init__(scope, construct_id)
        self.topic = sns.Topic(self, "Topic", display_name="Driftwarden", enforce_ssl=True)
        _subscribe(self.topic, subscribers)
        # `enforce_ssl` replaces the default topic policy, through which CloudWatch could publish.
        self.topic.add_to_resource_policy(
            iam.PolicyStatement(
                sid="Alarms",
                principals=[iam.ServicePrincipal("cloudwatch.amazonaws.com")],
                actions=["sns:Publish"],
                resources=[self.topic.topic_arn],
                conditions={"StringEquals": {"aws:SourceAccount": cdk.Aws.ACCOUNT_ID}},
            )
        )


class OwnerTopics(Construct):
    """One SNS topic per stack owner, which receives that owner's alerts instead of the shared topic.

    Names are fixed, so scanners in other CloudFormation stacks can derive them and owners can subscribe
    without a redeploy.
    """

    def __init__(
        self, scope: Construct, construct_id: str, *, key: kms.IKey, defaults: DeploymentDefaults
    ) -> None:
        super().__init__(scope, construct_id)
        self.topics: dict[str, sns.Topic] = {}
        """The topics by name."""
        prefix = get_owner_topic_prefix(defaults.deployment)
        for owner, subscribers in defaults.alert_owners.items():
            name = get_owner_topic_name(prefix, owner)
            topic = sns.Topic(
                self, name, topic_name=name, display_name="Driftwarden", master_key=key, enforce_ssl=True
            )
            _subscribe(topic, subscribers)
            self.topics[name] = topic


class ChatTopic(Construct):
    """SNS topic for chat channels.

    It is separate because Amazon Q Developer drops messages that do not follow its schema. The name is
    fixed, so that the other stacks need no export.
    """

    def __init__(
        self, scope: Construct, construct_id: str, *, key: kms.IKey, defaults: DeploymentDefaults
    ) -> None:
        super().__init__(scope, construct_id)
        self.topic = sns.Topic(
            self,
            "Topic",
            topic_name=get_chat_topic_name(defaults),
            display_name="Driftwarden chat",
            master_key=key,
            enforce_ssl=True,
        )


def _subscribe(topic: sns.Topic, subscribers: Iterable[str]) -> None:
    """Add subscriptions whose logical ids depend only on the topic and the endpoint.

    SNS has one subscription per endpoint. Under a new logical id, CloudFormation would create the same one
    again and then delete it.
    """
    for subscriber in dict.fromkeys(subscribers):
        if subscriber.startswith("https://"):
            # `UrlSubscription` would copy the URL and its token into the logical id.
            name = f"Webhook{hashlib.sha256(subscriber.encode()).hexdigest()[:8]}"
            sns.Subscription(
                topic, name, topic=topic, endpoint=subscriber, protocol=sns.SubscriptionProtocol.HTTPS
            )
        elif ":sqs:" in subscriber:
            queue = sqs.Queue.from_queue_arn(topic, subscriber, subscriber)
            topic.add_subscription(subscriptions.SqsSubscription(queue))
        else:
            topic.add_subscription(subscriptions.EmailSubscription(subscriber))
