"""What each release stored and offered, as test data; `record` adds a release."""
