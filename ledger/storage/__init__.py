"""A hospital's storage: record segments, content-addressed files, and its signing state."""
