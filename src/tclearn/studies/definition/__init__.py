"""From a study file to its checked cells: axes, question and expectations."""
