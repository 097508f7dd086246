"""The sentence that the UI shows for each kind of rule."""

import pytest

from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.findings.notices.rule_summaries import summarize_rule

QUEUE = "[[ignore]]\nlogical_id = 'Jobs'\npath = 'Tags.team'\n"
IGNORE = "Ignore changes to Tags.team of Jobs in any stack"


@pytest.mark.parametrize(
    ("table", "sentence"),
    [
        (QUEUE, f"{IGNORE}."),
        (f"{QUEUE}value = 'data'", f"{IGNORE}, if the value is ***."),
        (f"{QUEUE}fields = {{ A = 1, B = 2 }}", f"{IGNORE}, if A is *** and B is ***."),
        (f"{QUEUE}account = '444455556666'\nregion = 'eu-*'", f"{IGNORE} in eu-* of account 444455556666."),
        (f"{QUEUE}absent = true", f"{IGNORE}, if the value is absent."),
        (
            f"{QUEUE}by = 'Release'",
            f"{IGNORE}, if only the role Release made them and their severity is at most high.",
        ),
        (
            "[[ignore]]\nstack = 'Shop-*'\ntype = 'AWS::SQS::Queue'\npath = '*'",
            "Ignore changes to any property of any resource of type AWS::SQS::Queue in stacks named Shop-*.",
        ),
        (
            "[[severity]]\nrule = 'D-VERS'\nlevel = 'low'",
            "Rate changes to any property of any resource in any stack as low, "
            "if the built-in severity rule D-VERS applies to them.",
        ),
    ],
)
def test_rule_is_a_sentence_without_its_values(table: str, sentence: str) -> None:
    (rule,) = parse_rules(f"{table}\nreason = 'expected'")
    assert summarize_rule(rule, str).sentence == sentence
