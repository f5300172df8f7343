"""The length and the speed of a link, as published topologies state them.

TopoHub gives each link a `dist` in kilometres. The Internet Topology Zoo gives each node a
`Latitude` and a `Longitude`, and each link a `LinkSpeedRaw` in bits per second.
"""

import re
from collections.abc import Mapping
from math import asin, cos, nan, radians, sin, sqrt
from typing import Any, Final, TypeAlias

from ..schema import units

Attributes: TypeAlias = Mapping[str, Any]
"""The attributes of a node or an edge in a graph file."""

FIBRE_US_PER_KM: Final = 5
"""The delay per kilometre of optical fibre, where light has two thirds of its vacuum speed."""

LENGTH_HINT: Final = re.compile(
    r"rtt|^ping|round.?trip|^dist|length|^km$|^weight$|^lat(itude)?$", re.IGNORECASE
)
"""The names of attributes from which a user may expect a latency."""
SPEED_HINT: Final = re.compile(r"speed|capacity|^bw$|^linklabel$", re.IGNORECASE)
"""The names of attributes from which a user may expect a bandwidth."""

_LENGTH: Final = re.compile(r"(dist|distance|length)[ _]*[(\[]?(km)?[)\]]?", re.IGNORECASE)
_LATITUDE: Final = re.compile(r"lat|latitude", re.IGNORECASE)
_LONGITUDE: Final = re.compile(r"lon|lng|longitude", re.IGNORECASE)
_SPEED: Final = re.compile(r"LinkSpeedRaw", re.IGNORECASE)
_EARTH_RADIUS_KM: Final = 6371
_LENGTH_MAX_KM: Final = 40_000


def propagation_us(edge: Attributes, first: Attributes, second: Attributes) -> int | None:
    """Return the delay in fibre, from an edge's length or else its nodes' coordinates."""
    for length_km in (_find_number(edge, _LENGTH), _great_circle_km(first, second)):
        if 0 <= length_km <= _LENGTH_MAX_KM:
            return max(1, round(length_km * FIBRE_US_PER_KM))
    return None


def speed_bits_per_s(edge: Attributes) -> int | None:
    """Return the speed of an edge, if it states one."""
    speed = _find_number(edge, _SPEED)
    return round(speed) if 1 <= speed <= units.BANDWIDTH_MAX_BITS_PER_S else None


def _great_circle_km(first: Attributes, second: Attributes) -> float:
    """The distance of two nodes by the haversine formula; NaN unless both are on the globe."""
    north = [_find_number(node, _LATITUDE) for node in (first, second)]
    east = [_find_number(node, _LONGITUDE) for node in (first, second)]
    if not (
        all(abs(degrees) <= 90 for degrees in north)
        and all(abs(degrees) <= 360 for degrees in east)
    ):
        return nan
    along_meridian = sin(radians(north[1] - north[0]) / 2) ** 2
    along_equator = sin(radians(east[1] - east[0]) / 2) ** 2
    haversine = along_meridian + cos(radians(north[0])) * cos(radians(north[1])) * along_equator
    return 2 * _EARTH_RADIUS_KM * asin(min(1.0, sqrt(haversine)))


def _find_number(attributes: Attributes, name: re.Pattern[str]) -> float:
    """The value of the attribute with such a name; NaN if there is none, or it is not a number."""
    value = next((value for key, value in attributes.items() if name.fullmatch(str(key))), nan)
    try:
        return float(str(value).removesuffix("km"))
    except ValueError:
        return nan
