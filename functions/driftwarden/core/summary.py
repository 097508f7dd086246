"""The sentence that says what a finding is. `reports/sentence.py` words it."""

from __future__ import annotations

from typing import Final, NamedTuple


class Summary(NamedTuple):
    """A sentence such as `versioning is disabled (Status changed from Enabled to Suspended)`.

    Documents store the fields as `summary`, `summaryLead` and `summaryDetail`.

    Attributes:
        text: The whole sentence.
        lead: What precedes the parentheses. Empty if there are none, or if the parts were not stored.
        detail: What is in the parentheses.
    """

    text: str
    lead: str = ""
    detail: str = ""

    @property
    def title(self) -> str:
        """The sentence without its detail, for headings and subjects."""
        return self.lead or self.text

    def add_detail(self, detail: str) -> Summary:
        """Return the title, followed by a detail in parentheses."""
        return Summary(f"{self.title} ({detail})", self.title, detail)

    def add_remark(self, remark: str) -> Summary:
        """Return the whole sentence, followed by a remark in parentheses that the title omits."""
        return Summary(f"{self.text} ({remark})", self.title, self.detail or remark)

    def add_label(self, label: str) -> Summary:
        """Return the sentence after a label, as in `partly undone: port 22 is open to the internet`."""
        summary = self._replace(text=f"{label}: {self.text}")
        if not self.lead:
            return summary
        return summary._replace(lead=f"{label}: {self.lead}")


NO_SUMMARY: Final = Summary("")
