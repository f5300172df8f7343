"""Planning of treatments: patients, an environment, and policies that learn from what follows."""

__all__ = ["dosing", "patients", "policy", "yardsticks"]
