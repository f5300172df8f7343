"""Unicode is recognised whatever the scenario declares, and a code page is never guessed."""

from pathlib import Path

import pytest

from tclearn.datasets.files.encodings import as_utf8, decode_text
from tclearn.fl.errors import EncodingError

FILE = Path("table.csv")
LONG = "site,age\n" + "north,70\n" * 50_000
"""More than the 200,000 bytes that chardet examines by default."""
TEXTS = {
    "ascii": "site,age\nnorth,70\n",
    "western": "site,kg/m²\nLiège,22\n",
    "cyrillic": "больница,исход\n" + "Москва,1\n" * 5,
    "one letter at the end": LONG + "70,Orlé",
}


@pytest.mark.parametrize("declared", [None, "cp1252", "gbk", "utf-16"])
@pytest.mark.parametrize("mark", ["", "\ufeff"], ids=["unmarked", "marked"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"])
def test_unicode_overrides_the_declared_encoding(encoding, mark, declared):
    for text in TEXTS.values():
        data = (mark + text).encode(encoding)
        assert as_utf8(FILE, data, declared) == text.encode()
        assert decode_text(data) == text


@pytest.mark.parametrize(
    ("encoding", "row"),
    [
        ("cp1252", "Décès,70\n"),
        ("cp1252", "70,Orlé"),  # the last byte looks like UTF-8 that is cut off
        ("cp1250", "Łódź,70\n"),
        ("cp1251", "Москва,70\n"),
        ("cp932", "東京,70\n"),
        ("gbk", "北京,70\n"),
    ],
)
def test_a_code_page_is_read_only_if_it_is_declared(encoding, row):
    data = (LONG + row).encode(encoding)
    with pytest.raises(EncodingError, match=r"line 50002: .*data\.encoding"):
        as_utf8(FILE, data, None)
    assert as_utf8(FILE, data, encoding) == (LONG + row).encode()


def test_a_declared_encoding_of_escape_sequences_is_not_taken_for_utf8():
    text = LONG + "東京,70\n"
    assert as_utf8(FILE, text.encode("iso2022_jp"), "iso2022_jp") == text.encode()


def test_a_byte_that_the_declared_code_page_lacks_is_located():
    with pytest.raises(EncodingError, match="line 2: byte 0x8d is not cp1252"):
        as_utf8(FILE, "site\nŤažký\n".encode("cp1250"), "cp1252")


def test_a_file_that_is_cut_inside_a_character_is_refused():
    with pytest.raises(EncodingError):
        as_utf8(FILE, TEXTS["western"].encode("utf-16")[:-1], "cp1252")
