"""The hospital itself: opens slots, handles messages, validates and appends blocks."""
