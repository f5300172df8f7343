"""Small pictures with captions, embedded in a page."""

from base64 import b64encode
from dataclasses import dataclass

from tclearn.formatting.markup import Markup, tag


@dataclass(frozen=True, slots=True)
class Tile:
    """Some views of one image, side by side."""

    caption: str
    views: tuple[tuple[str, bytes], ...]
    """The label and the PNG file of each view."""


@dataclass(frozen=True, slots=True)
class Gallery:
    """A group of captioned images under a heading."""

    title: str
    tiles: tuple[Tile, ...]
    legend: tuple[tuple[str, str], ...] = ()
    """The name of each colour that is laid over the images, and its `#rrggbb`."""


def draw_gallery(gallery: Gallery) -> Markup:
    """Return a gallery as HTML."""
    keys = (
        tag("li", tag("span", style=f"background: {colour}"), name)
        for name, colour in gallery.legend
    )
    return tag(
        "div",
        tag("h3", gallery.title),
        tag("ul", *keys, class_="swatches") if gallery.legend else None,
        tag("div", *map(_draw_tile, gallery.tiles), class_="tiles"),
    )


def _draw_tile(tile: Tile) -> Markup:
    views = (
        tag("img", src=f"data:image/png;base64,{b64encode(png).decode()}", alt=what, title=what)
        for what, png in tile.views
    )
    return tag("figure", tag("div", *views), tag("figcaption", tile.caption))
