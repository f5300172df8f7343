"""The results of tracing watermarks, as tables and JSON."""

from collections.abc import Mapping
from dataclasses import asdict

from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.exit_status import choose_status
from tclearn.formatting.parts import Output, Table

from .methods.signs import Match, significant_matches


def data_trace_output(matches: tuple[Match, ...]) -> Output:
    """Show whose copy leaked data came from."""
    names = significant_matches(matches)
    verdict = (
        f"leaked from the copy for: {', '.join(names)}" if names else "no recipient identified"
    )
    return _matches(matches, "named", verdict)


def training_trace_output(matches: tuple[Match, ...]) -> Output:
    """Show whose watermarked images a model has learned."""
    if names := significant_matches(matches):
        verdict = f"the model has learned the watermark in the images for {', '.join(names)}"
    else:
        verdict = "no watermark detected; this does not show that the images were not used"
    return _matches(matches, "learned", verdict)


def model_trace_output(by_height: Mapping[int, tuple[Match, ...]]) -> Output:
    """Show whose copy a leaked model came from."""
    names = sorted(
        {
            name
            for height_matches in by_height.values()
            for name in significant_matches(height_matches)
        },
        key=natural_sort_key,
    )
    matches = [
        (height, match) for height, height_matches in by_height.items() for match in height_matches
    ]
    rows = [(match.name, str(height), *_scores(match)) for height, match in matches]
    table = Table(("copy for", "model of height", "z-score", "p-value"), rows)
    verdict = (
        f"derived from the copy of: {', '.join(names)}" if names else "no recipient identified"
    )
    copies = [asdict(match) | {"height": height} for height, match in matches]
    return Output(
        [table, "", verdict],
        {"named": names, "copies": copies},
        choose_status(has_failed=not names),
    )


def _matches(matches: tuple[Match, ...], key: str, verdict: str) -> Output:
    names = significant_matches(matches)
    rows = [(match.name, *_scores(match)) for match in matches]
    table = Table(("copy for", "z-score", "p-value"), rows)
    data = {key: names, "copies": list(map(asdict, matches))}
    return Output([table, "", verdict], data, choose_status(has_failed=not names))


def _scores(match: Match) -> tuple[str, str]:
    return f"{match.deviations:.1f}", f"{match.p_value:.1e}"
