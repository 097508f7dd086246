"""Object key layout of the state bucket and the control bucket."""

from driftwarden.core.stacks import SourceKind, StackRef

DEFAULT_PREFIX = "cdkd"

_STATE_FILE = "state.json"
_RESERVED_NAMES = frozenset({"_driftwarden", "_index", "cdkd-bootstrap", "custom-resource-responses"})


class StateKeys:
    """Builds and parses keys under one prefix. Slashes around the prefix are ignored."""

    def __init__(self, prefix: str = DEFAULT_PREFIX) -> None:
        self.root = prefix.strip("/")
        if self.root:
            self.root += "/"

    def build_state_key(self, ref: StackRef) -> str:
        return f"{self.build_stack_prefix(ref.name)}{ref.region}/{_STATE_FILE}"

    def build_legacy_state_key(self, name: str) -> str:
        """Return the key of early cdkd versions, which store the region only in the object body."""
        return f"{self.build_stack_prefix(name)}{_STATE_FILE}"

    def build_lock_key(self, ref: StackRef) -> str:
        return f"{self.build_stack_prefix(ref.name)}{ref.region}/lock.json"

    def build_acceptances_key(self, ref: StackRef) -> str:
        """Return the key of the values that were accepted for a stack."""
        return f"{self.root}_driftwarden/acceptances/{ref.name}/{ref.region}.json"

    def build_unconfirmed_key(self, ref: StackRef) -> str:
        """Return the key of a stack's reverts that a later scan must confirm."""
        return f"{self.root}_driftwarden/unconfirmed/{ref.name}/{ref.region}.json"

    @property
    def ignore_rules(self) -> str:
        """The key of Driftwarden's ignore rules file."""
        return f"{self.root}_driftwarden/ignore.toml"

    def build_stack_prefix(self, name: str) -> str:
        return f"{self.root}{name}/"

    def parse(self, key: str) -> StackRef | None:
        """Return the stack of a state file key, or None for other keys. A legacy key has no region."""
        if not key.startswith(self.root):
            return None
        match key[len(self.root) :].split("/"):
            case [name, region, "state.json"] if name and region and name not in _RESERVED_NAMES:
                return StackRef(name, region, SourceKind.CDKD)
            case [name, "state.json"] if name and name not in _RESERVED_NAMES:
                return StackRef(name, "", SourceKind.CDKD)
        return None


class ControlKeys:
    """Builds the keys of one account's CloudFormation stacks in a control bucket."""

    ignore_rules = "ignore.toml"

    def __init__(self, account: str) -> None:
        self._account = account

    def build_lock_key(self, ref: StackRef) -> str:
        return f"locks/{self._account}/{ref.region}/{ref.name}.json"

    def build_acceptances_key(self, ref: StackRef) -> str:
        return f"acceptances/{self._account}/{ref.region}/{ref.name}.json"

    def build_unconfirmed_key(self, ref: StackRef) -> str:
        return f"unconfirmed/{self._account}/{ref.region}/{ref.name}.json"
