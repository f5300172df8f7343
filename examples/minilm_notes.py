"""Writes notes.npz beside this file: made-up triage notes, as the token ids of MiniLM."""

from itertools import product
from pathlib import Path

import numpy as np
from transformers import AutoTokenizer

URGENT = ["chest pain", "slurred speech", "a seizure", "heavy bleeding", "blue lips"]
ROUTINE = ["a mild rash", "a sore toe", "dry skin", "hay fever", "a cold"]
PEOPLE = ["Man", "Woman", "Boy", "Girl"]
TIMES = ["today", "at work", "since noon", "at home", "overnight", "again"]

cases = list(product(PEOPLE, URGENT + ROUTINE, TIMES))
notes = [f"{person} with {complaint} {time}" for person, complaint, time in cases]
labels = ["urgent" if complaint in URGENT else "routine" for _, complaint, _ in cases]

tokenizer = AutoTokenizer.from_pretrained("sentence-transformers/all-MiniLM-L6-v2")
ids = tokenizer(notes, padding=True, return_tensors="np")["input_ids"]
np.savez(Path(__file__).with_name("notes.npz"), features=ids, labels=labels)
