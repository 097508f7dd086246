"""The order of a user's inline policy writes, which IAM limits to 2,048 characters together."""

from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.requests import capture_failed_update, capture_writes
from tests.support.scanners import make_record

USER = make_record("IAM::User", {"UserName": "ci"}, logical_id="User", physical_id="ci")


def build_document(size):
    return {"Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "x" * size}]}


def build_responses(**sizes):
    return {
        "GetUser": {"User": {"UserName": "ci"}},
        "ListUserPolicies": {"PolicyNames": list(sizes)},
        "GetUserPolicy": [{"PolicyDocument": build_document(size)} for size in sizes.values()],
    }


def expect(**sizes):
    policies = [{"PolicyName": name, "PolicyDocument": build_document(size)} for name, size in sizes.items()]
    return {"Policies": policies}


def summarize(requests):
    return [(operation, request["PolicyName"]) for operation, request in requests]


def test_a_policy_that_took_over_another_shrinks_before_the_other_is_back():
    requests = capture_writes(USER, build_responses(merged=1800), expect(deleted=900, merged=900))

    assert summarize(requests) == [("PutUserPolicy", "merged"), ("PutUserPolicy", "deleted")]


def test_with_enough_room_the_deleted_policy_is_back_first():
    requests = capture_writes(USER, build_responses(merged=600), expect(deleted=300, merged=300))

    assert summarize(requests) == [("PutUserPolicy", "deleted"), ("PutUserPolicy", "merged")]


def test_the_policy_of_another_resource_counts_toward_the_quota():
    policy = make_record("IAM::Policy", {"PolicyName": "other", "Users": ["ci"]}, logical_id="Policy")
    siblings = {"User": USER, "Policy": policy}

    requests = capture_writes(USER, build_responses(copy=600, other=900), expect(app=600), siblings=siblings)

    assert summarize(requests) == [("DeleteUserPolicy", "copy"), ("PutUserPolicy", "app")]


def test_a_policy_that_was_deleted_for_room_is_back_if_the_put_fails():
    responses = build_responses(copy=1500)
    responses["PutUserPolicy"] = [build_client_error("MalformedPolicyDocument"), {}]

    requests = capture_failed_update(USER, responses, expect(app=1500), because="MalformedPolicyDocument")

    assert summarize(requests) == [
        ("DeleteUserPolicy", "copy"),
        ("PutUserPolicy", "app"),
        ("PutUserPolicy", "copy"),
    ]
