"""The workload of papers on robust learning: single steps on images, with client momentum."""
