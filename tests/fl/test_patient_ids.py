"""Lists of withdrawn patients, as people save them."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tclearn.fl.data.patient_ids import ids_in_list
from tclearn.fl.errors import DataError


def read(folder, text):
    (folder / "ids.csv").write_bytes(text.encode())
    return [patient for _, patient in ids_in_list(folder / "ids.csv", "Patient ID")]


@pytest.mark.parametrize(
    "text",
    [
        "P-1\n2",
        '\ufeff"patient id"\r\n"P-1"\r\n\r\n2.0\u00a0\r\n',
        "Patient ID;;\nP-1;;\n;;\n002;;\n",
        'Received,Patient_ID,Note\n2021-03-04,P-1,"a call,\nthen a letter"\n2021-03-05, 2,\n',
        "sep=;\nWithdrawals 2021\n\nNote;Patient ID\n1,5;P-1\n;2\n",
    ],
)
def test_ids_are_read_from_a_list_or_from_their_column(tmp_path, text):
    assert read(tmp_path, text) == ["P-1", "2"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("Patient ID,Note\nP-1,\n,P-2\n", "line 3: the id is missing"),
        ("Patient ID,\nP-1,P-2,P-3\n", "line 2: more cells"),
        ('Patient ID,Note\nP-1,"open\nP-2,\n', "quotation mark"),
    ],
)
def test_no_row_is_skipped_in_silence(tmp_path, text, message):
    with pytest.raises(DataError, match=message) as error:
        read(tmp_path, text)
    assert "P-" not in str(error.value).replace(str(tmp_path), "")


@given(st.lists(st.sampled_from(["Patient ID", "P-1", *',;"\t\n\r\0 '])).map("".join))
def test_any_text_is_read_or_refused(tmp_path_factory, text):
    try:
        ids = read(tmp_path_factory.getbasetemp(), text)
    except DataError:
        return
    assert all(ids)
