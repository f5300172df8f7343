"""Finds the labels of a page that overlap, leave their chart, or are cut short."""

_FIND_DEFECTS = """() => {
    const defects = [], labels = [];
    const charts = "svg text, #table-copies :is(th, td)";
    for (const text of document.querySelectorAll(charts)) {
        if (!text.checkVisibility({opacityProperty: true, visibilityProperty: true})) continue;
        const range = document.createRange(), drawing = text.ownerSVGElement;
        range.selectNodeContents(text);
        const name = text.textContent.trim();
        const box = (drawing ? text : range).getBoundingClientRect();
        if (!name || !box.width) continue;
        // A line of text has empty space above and below its letters.
        const isTurned = drawing && Math.abs(text.getScreenCTM().a) < 0.01;
        const slack = 0.15 * Math.min(isTurned ? box.width : box.height, 14);
        const [dx, dy] = isTurned ? [slack, 0] : [0, slack];
        const pane = text.closest(".lanes-scroll");
        const label = {
            name, pane,
            isScrolledAway: pane && box.top > pane.getBoundingClientRect().bottom,
            left: box.left + dx, right: box.right - dx,
            top: box.top + dy, bottom: box.bottom - dy,
        };
        labels.push(label);
        const frame = (drawing ?? text).getBoundingClientRect();
        const excess = Math.max(
            frame.left - label.left, label.right - frame.right,
            frame.top - label.top, label.bottom - frame.bottom,
        );
        if (excess > 1) defects.push(`'${name}' leaves its chart by ${Math.round(excess)} px`);
        if (name.includes("…") && text.closest(".chart")) defects.push(`'${name}' is cut short`);
    }
    labels.forEach((one, index) => {
        for (const other of labels.slice(index + 1)) {
            // The hidden end of a long diagram lies behind whatever follows it on the page.
            if (one.pane !== other.pane && (one.isScrolledAway || other.isScrolledAway)) continue;
            const gap = Math.max(one.left - other.right, other.left - one.right);
            const sharesLine = one.top < other.bottom && other.top < one.bottom;
            if (sharesLine && gap < 1) defects.push(`'${one.name}' touches '${other.name}'`);
        }
    });
    return {count: labels.length, defects};
}"""
"""Examines the text of all drawings, and of the audit's grid of blocks, which is a table."""


def find_label_defects(page):
    """Describe each defect of the labels that an open page shows. It must have some labels."""
    labels = page.evaluate(_FIND_DEFECTS)
    assert labels["count"] > 0
    return labels["defects"]
