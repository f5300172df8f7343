"""How long norm proofs take, and how large they are.

    python -m benchmarks.norm_proof [--length 10000 108996 1000000 3000000] [--repeat 15]
    python -m benchmarks.norm_proof --length 1000000 --batch 8 --workers 2
    python -m benchmarks.norm_proof --against 2fae1ed4 --length 108996 --repeat 40

Each length has a process of its own, with one thread unless --threads says otherwise, so that peak
memory is that of the length. The first proof is not counted: it loads libraries. CPU is the time of
the process over the time on the clock, for all that was measured; on a machine that others share
the two differ, and the columns of CPU seconds are the ones to compare.

With --against, proofs are made in turn by the sources here and by those of another commit, on the
same vectors: the ratio of their processor time holds on any machine.
"""

import argparse
import json
import os
import resource
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from itertools import islice
from typing import Any

THREAD_VARIABLES = ("OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS", "MKL_NUM_THREADS")
LENGTHS = [10_000, 108_996, 1_000_000, 3_000_000]
STEPS = ("commit", "prove", "decode", "verify")


def proofs(length: int, bound: int) -> Iterator[dict[str, Any]]:
    """Make and verify proofs here: by step, seconds on the clock and of the processor."""
    import numpy as np

    from tclearn.crypto.norm_proof import Context, commit, parameters, prove, verify
    from tclearn.crypto.norm_proof.wire import decode_proof

    params = parameters(length, bound)
    digest = bytes(32)
    rng = np.random.default_rng(length)
    figures: dict[str, Any] = {}

    def timed(name: str, work: Callable[[], Any]) -> Any:
        start, cpu = time.perf_counter(), time.process_time()
        result = work()
        figures[name] = (time.perf_counter() - start, time.process_time() - cpu)
        return result

    while True:
        values = rng.normal(size=length)
        values *= 0.999 * bound / np.linalg.norm(values)
        integers = np.trunc(values).astype(np.int64)
        context = Context("hospital-1", 1, digest, digest, digest, 5, "truncate")
        opening = timed("commit", partial(commit, params, integers, rng.bytes(32)))
        proof = timed("prove", partial(prove, opening, context, rng.bytes(32)))
        timed("decode", partial(decode_proof, params, proof))
        timed("verify", partial(verify, params, opening.commitment, proof, context))
        yield figures | {"size": len(opening.commitment) + len(proof)}


def measure(length: int, bound: int, repeat: int) -> dict[str, Any]:
    """Summarise some proofs."""
    from tclearn.crypto.norm_proof import parameters
    from tclearn.crypto.norm_proof.matrices import public_matrices

    params = parameters(length, bound)
    start = time.process_time()
    public_matrices(params)
    summary: dict[str, Any] = {"length": length, "blocks": params.blocks}
    summary["setup"] = time.process_time() - start
    samples = list(islice(proofs(length, bound), 1, repeat + 1))
    for name in STEPS:
        clock, cpu = zip(*(each[name] for each in samples), strict=True)
        summary[name] = {
            "median": statistics.median(clock),
            "max": max(clock),
            "cpu_median": statistics.median(cpu),
            "cpu_mean": statistics.mean(cpu),
        }
    summary["size_bytes"] = round(statistics.median(each["size"] for each in samples))
    summary["peak_mb"] = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1000
    return summary


def measure_batch(length: int, bound: int, count: int, workers: int) -> dict[str, Any]:
    """Verify many proofs at once in this process."""
    import numpy as np

    from tclearn.crypto.norm_proof import Claim, Context, commit, parameters, prove, verify_all

    params = parameters(length, bound)
    digest = bytes(32)
    context = Context("hospital-1", 1, digest, digest, digest, count, "truncate")
    values = np.random.default_rng(1).integers(-3, 4, length)
    opening = commit(params, values, bytes(32))
    claim = Claim(params, opening.commitment, prove(opening, context, bytes(32)), context)
    timings = {}
    for number in sorted({1, workers}):
        verify_all([claim], workers=1)
        start, cpu = time.perf_counter(), time.process_time()
        verdicts = verify_all([claim] * count, workers=number)
        assert verdicts == (None,) * count
        timings[str(number)] = {
            "each": (time.perf_counter() - start) / count,
            "cpu_each": (time.process_time() - cpu) / count,
        }
    return {"length": length, "count": count, "workers": timings}


def in_a_process(words: list[str], threads: int) -> dict[str, Any]:
    """Run this module once more, for one measurement."""
    variables = {name: str(threads) for name in THREAD_VARIABLES}
    done = subprocess.run(
        [sys.executable, "-m", "benchmarks.norm_proof", "--child", *words],
        env=os.environ | variables,
        capture_output=True,
        text=True,
        check=True,
    )
    figures: dict[str, Any] = json.loads(done.stdout)
    return figures


def compare(commit: str, length: int, bound: int, repeat: int) -> None:
    """Print the processor time of proofs by the sources here over that of another commit's."""
    from benchmarks.checkout import ROOT, checked_out, import_path  # not in a child process

    with ExitStack() as stack:
        other = stack.enter_context(checked_out(commit))
        if other is None or not any((other / name).is_dir() for name in ("src/tclearn", "tclearn")):
            sys.exit(f"--against {commit}: expected release 0.2.0 (2fae1ed4) or a later commit")
        words = ["--child", "--in-turn", f"--length={length}", f"--bound={bound}"]
        provers = [
            stack.enter_context(
                subprocess.Popen(
                    [sys.executable, "-P", __file__, *words],  # not `-m`: it would find ours
                    env=os.environ | dict.fromkeys(THREAD_VARIABLES, "1") | {"PYTHONPATH": path},
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    text=True,
                )
            )
            for path in map(import_path, (ROOT, other))
        ]
        pairs = [[_request_proof(prover) for prover in provers] for _ in range(repeat + 1)][1:]
    print(f"d = {length:,}, {repeat} proofs in turn, CPU ms | here | {commit} | ratio | of means")
    for name in STEPS:
        ours, theirs = zip(*([each[name][1] for each in pair] for pair in pairs), strict=True)
        here, there = (1e3 * statistics.median(each) for each in (ours, theirs))
        means = statistics.mean(ours) / statistics.mean(theirs)
        print(f"{name} | {here:.1f} | {there:.1f} | {here / there:.2f} | {means:.2f}")


def _request_proof(prover: "subprocess.Popen[str]") -> dict[str, Any]:
    assert prover.stdin is not None
    assert prover.stdout is not None
    print(file=prover.stdin, flush=True)
    figures: dict[str, Any] = json.loads(prover.stdout.readline())
    return figures


def main() -> None:
    """Print a table, or JSON."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--length", type=int, nargs="+", default=LENGTHS)
    parser.add_argument("--bound", type=int, default=2**14)
    parser.add_argument("--repeat", type=int, default=15)
    parser.add_argument("--threads", type=int, default=1)
    parser.add_argument("--batch", type=int, default=0)
    parser.add_argument("--workers", type=int, default=2)
    parser.add_argument("--against", metavar="COMMIT", help="compare with its proofs, in turn")
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--child", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--in-turn", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.against:
        for length in options.length:
            compare(options.against, length, options.bound, options.repeat)
        return
    if options.in_turn:
        (length,) = options.length
        for _, figures in zip(sys.stdin, proofs(length, options.bound), strict=False):
            print(json.dumps(figures), flush=True)
        return
    if options.child:
        (length,) = options.length
        if options.batch:
            figures = measure_batch(length, options.bound, options.batch, options.workers)
        else:
            figures = measure(length, options.bound, options.repeat)
        print(json.dumps(figures))
        return
    if not (options.json or options.batch):
        head = ("d", "R", "commit", "prove (max; cpu)", "verify (max; cpu)", "bytes", "peak MB")
        print(" | ".join(head))
    for length in options.length:
        words = [f"--length={length}", f"--bound={options.bound}", f"--repeat={options.repeat}"]
        words += [f"--batch={options.batch}", f"--workers={options.workers}"]
        figures = in_a_process(words, options.threads)
        print(json.dumps(figures) if options.json or options.batch else row(figures), flush=True)


def row(figures: dict[str, Any]) -> str:
    """One line of the table: seconds, medians first."""

    def seconds(name: str) -> str:
        step = figures[name]
        return f"{step['median']:.3f} ({step['max']:.3f}; {step['cpu_median']:.3f})"

    return (
        f"{figures['length']:,} | {figures['blocks']} | {figures['commit']['median']:.3f} |"
        f" {seconds('prove')} | {seconds('verify')} | {figures['size_bytes']:,} |"
        f" {figures['peak_mb']:.0f}"
    )


if __name__ == "__main__":
    main()
