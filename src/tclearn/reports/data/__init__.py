"""What `tclearn data check` shows of tables and images."""
