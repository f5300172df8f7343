"""The simulated time of computations: medians from a profile, never the wall clock.

Two machines therefore give the same trace. ``benchmarks/performance/cost_profile.py`` measures and
writes a profile.

G is the shared validation set, and L a hospital's local validation set.
"""

from dataclasses import dataclass, fields, replace
from functools import lru_cache
from pathlib import Path

from tclearn.config.errors import ScenarioError, sanitise_input
from tclearn.config.inputs.pinning import file_input
from tclearn.config.parsing.yaml_loader import read_yaml, read_yaml_text
from tclearn.crypto.keys.algorithm import Algorithm

PROFILES = Path(__file__).parents[2] / "library" / "costs"
"""The profiles that come with the program."""
DEFAULT = "default"
"""The profile that supplies missing keys."""
_OPTIONAL_KEYS = {
    "mask_parameter_ns",
    "encrypt_ns",
    "decrypt_ns",
    "add_ns",
    "prove_encrypted_ns",
    "prove_encrypted_ciphertext_ns",
    "check_knowledge_ns",
    "check_knowledge_ciphertext_ns",
    "check_content_ns",
    "check_content_ciphertext_ns",
}
"""The keys that a profile may omit; they are then taken from the default profile."""
SIGNATURE_KEYS = {
    Algorithm.ML_DSA_65: ("sign_ns", "verify_ns"),
    Algorithm.ML_DSA_44: ("sign_ml_dsa_44_ns", "verify_ml_dsa_44_ns"),
    Algorithm.ML_DSA_87: ("sign_ml_dsa_87_ns", "verify_ml_dsa_87_ns"),
    Algorithm.ED25519: ("sign_ed25519_ns", "verify_ed25519_ns"),
}
"""By algorithm, the keys of a profile for making and for verifying one signature."""
INCLUDED_OPERATIONS = 10**6
"""The operations per sample that `train_ns` and `validate_ns` already cover.

Up to this number, overhead dominates the time.
"""
NANOSECONDS_MAX = 10**12
"""The largest cost: about a quarter of an hour."""


@dataclass(frozen=True, slots=True)
class CostProfile:
    """The median times of computations, in nanoseconds on one core."""

    train_ns: int
    """Training, per sample and epoch."""
    validate_ns: int
    """Validating a candidate on G and L, per sample."""
    sign_ns: int
    """Making one signature with the algorithm that the profile was loaded for."""
    verify_ns: int
    """Verifying one signature."""
    prove_ns: int
    """The fixed part of proving a norm."""
    prove_parameter_ns: int
    """Proving a norm, per parameter."""
    check_ns: int
    """The fixed part of verifying a norm proof."""
    check_parameter_ns: int
    """Verifying a norm proof, per parameter."""
    mask_parameter_ns: int
    """One mask of an update, for each parameter; there is one for each member."""
    encrypt_ns: int
    """Encrypting under a joint key, for each ciphertext."""
    decrypt_ns: int
    """A holder's decryption share, per ciphertext."""
    add_ns: int
    """Checking and adding the ciphertexts of others, per ciphertext."""
    prove_encrypted_ns: int
    """The fixed part of making both proofs about the ciphertexts of an update."""
    prove_encrypted_ciphertext_ns: int
    """Making both proofs about an encrypted update, per ciphertext."""
    check_knowledge_ns: int
    """The fixed part of verifying that ciphertexts are well formed."""
    check_knowledge_ciphertext_ns: int
    """Verifying that ciphertexts are well formed, per ciphertext."""
    check_content_ns: int
    """The fixed part of verifying that ciphertexts hold the proven update."""
    check_content_ciphertext_ns: int
    """Verifying that ciphertexts hold the proven update, per ciphertext."""
    gflop_ns: int = 0
    """The time per 10^9 operations beyond `INCLUDED_OPERATIONS`; with 0, model size is ignored."""

    def extra_ns(self, operation_count: int) -> int:
        """The time that a model with this many operations adds to each sample."""
        return self.gflop_ns * max(0, operation_count - INCLUDED_OPERATIONS) // 10**9

    def for_model(self, *, forward: int, training: int) -> "CostProfile":
        """Return this profile with the extra time of a model's forward and training operations."""
        return replace(
            self,
            train_ns=self.train_ns + self.extra_ns(training),
            validate_ns=self.validate_ns + self.extra_ns(forward),
        )

    def train_us(self, sample_count: int) -> int:
        """Simulated microseconds of a training."""
        return max(1, self.train_ns * sample_count // 1000)

    def validate_us(self, sample_count: int) -> int:
        """Simulated microseconds of a validation."""
        return max(1, self.validate_ns * sample_count // 1000)

    def prove_us(self, parameter_count: int) -> int:
        """Simulated microseconds of proving the norm of an update."""
        return (self.prove_ns + self.prove_parameter_ns * parameter_count) // 1000

    def check_us(self, parameter_count: int) -> int:
        """Simulated microseconds of verifying a norm proof."""
        return (self.check_ns + self.check_parameter_ns * parameter_count) // 1000

    def mask_us(self, parameter_count: int, mask_count: int) -> int:
        """Simulated microseconds of this many masks."""
        return self.mask_parameter_ns * parameter_count * mask_count // 1000

    def encrypt_us(self, ciphertext_count: int) -> int:
        """Simulated microseconds of encrypting an update."""
        return self.encrypt_ns * ciphertext_count // 1000

    def prove_encrypted_us(self, ciphertext_count: int) -> int:
        """Simulated microseconds of making both proofs about an encrypted update."""
        variable_ns = self.prove_encrypted_ciphertext_ns * ciphertext_count
        return (self.prove_encrypted_ns + variable_ns) // 1000

    def check_knowledge_us(self, ciphertext_count: int) -> int:
        """Simulated microseconds in which a holder verifies one proof of knowledge."""
        variable_ns = self.check_knowledge_ciphertext_ns * ciphertext_count
        return (self.check_knowledge_ns + variable_ns) // 1000

    def check_encrypted_us(self, ciphertext_count: int) -> int:
        """Simulated microseconds in which a leader verifies both proofs of an encrypted update."""
        content_ns = self.check_content_ns + self.check_content_ciphertext_ns * ciphertext_count
        return self.check_knowledge_us(ciphertext_count) + content_ns // 1000

    def decrypt_us(self, ciphertext_count: int) -> int:
        """Simulated microseconds of a holder's decryption share."""
        return self.decrypt_ns * ciphertext_count // 1000

    def add_us(self, ciphertext_count: int) -> int:
        """Simulated microseconds of adding this many ciphertexts of others."""
        return self.add_ns * ciphertext_count // 1000

    @property
    def sign_us(self) -> int:
        """Simulated microseconds of one signature."""
        return self.sign_ns // 1000

    @property
    def verify_us(self) -> int:
        """Simulated microseconds of verifying one signature."""
        return self.verify_ns // 1000


def load_profile(name_or_path: str, algorithm: Algorithm = Algorithm.ML_DSA_65) -> CostProfile:
    """Read a cost profile: one that comes with the program by its name, or a YAML file.

    The result has the times of one signature `algorithm`.

    Raises:
        ScenarioError: The profile does not exist, or the file is not a cost profile.
    """
    is_file_path = name_or_path.endswith(".yaml")
    path = Path(name_or_path) if is_file_path else PROFILES / f"{name_or_path}.yaml"
    if not is_file_path and not path.is_file():
        names = ", ".join(sorted(file.stem for file in PROFILES.glob("*.yaml")))
        raise ScenarioError(f"costs: no profile {name_or_path!r}; built-in profiles: {names}")
    try:
        with file_input(path).unchanged():
            content = _parse_profile(read_yaml_text(path, str(path)), path)
    except ScenarioError as error:
        raise ScenarioError(f"costs: {error}") from None
    return _read_profile(content, path, algorithm)


@lru_cache(maxsize=4)  # parsing takes a tenth of a small learning-only run
def _parse_profile(text: str, path: Path) -> object:
    return read_yaml(text, lambda line: f"{path}:{line}", {})


def _read_profile(content: object, path: Path, algorithm: Algorithm) -> CostProfile:
    names = [field.name for field in fields(CostProfile)]
    if not isinstance(content, dict):
        raise ScenarioError(f"costs: expected {', '.join(names)} in {path}")
    content = {"gflop_ns": 0, **content}
    known = set(names).union(*SIGNATURE_KEYS.values())
    unknown = [sanitise_input(str(key)) for key in content if key not in known]
    missing = [name for name in names if name not in content]
    if unknown or not set(missing) <= _OPTIONAL_KEYS:
        fault = (
            f"unknown keys: {', '.join(unknown)}" if unknown else f"missing: {', '.join(missing)}"
        )
        raise ScenarioError(f"costs: expected {', '.join(names)} in {path}; {fault}")
    if missing:
        usual = load_profile(DEFAULT)
        content = {**content, **{name: getattr(usual, name) for name in missing}}
    for name, value in content.items():
        if type(value) is not int or not 0 <= value <= NANOSECONDS_MAX:
            raise ScenarioError(
                f"costs: expected {name} in {path} to be 0 to {NANOSECONDS_MAX} (nanoseconds), "
                f"found {sanitise_input(repr(value))}"
            )

    # A profile may have only one pair of times, which then applies to any signature algorithm.
    times = {name: content[name] for name in names}
    sign_key, verify_key = SIGNATURE_KEYS[algorithm]
    times["sign_ns"] = content.get(sign_key, content["sign_ns"])
    times["verify_ns"] = content.get(verify_key, content["verify_ns"])
    return CostProfile(**times)
