"""What the sections of a scenario demand of each other, and the defaults that follow from it."""
