"""Lists of withdrawn patients, as people save them."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tclearn.datasets.tables.patient_ids import ids_in_list
from tclearn.fl.errors import DataError


def read(folder, text):
    (folder / "ids.csv").write_bytes(text.encode())
    return [patient for _, patient in ids_in_list(folder / "ids.csv", "Patient ID")]


@pytest.mark.parametrize(
    "text",
    [
        "P-1\n2",
        '"P-1\n2"\n',
        "Patient ID\nP-1\v2\n",
        "P-1\u20282",
        '\ufeff"patient id"\r\n"P-1"\r\n\r\n2.0\u00a0\r\n',
        "Patient ID;;\nP-1;;\n;;\n2;;\n",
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
        ('Patient ID,Note\nP-1,"open\nP-2,\n', "line 3: .* correct the quotes"),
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


@pytest.mark.parametrize(
    ("heading", "given", "withdrawn"),
    [
        ("given/withdrawn", "given", "withdrawn"),
        ("Status", "Active", "Consent withdrawn"),
        ("Einwilligung", "erteilt", "widerrufen"),
        ("consent_given", "yes", "no"),
        ("Consent", "1.0", "0.0"),
        ("Withdrawn?", "FALSE", "TRUE"),
        ("opted out", "", "x"),
    ],
)
def test_a_consent_register_withdraws_only_the_withdrawn(tmp_path, heading, given, withdrawn):
    rows = (f"P-{n};{given if n % 3 else withdrawn};2024-01-0{n}" for n in range(1, 8))
    assert read(tmp_path, "\n".join([f"Patient ID;{heading};consent date", *rows])) == [
        "P-3",
        "P-6",
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("status\nP-1,given\nP-2,pending", "line 3, column 'status': expected given or withdrawn"),
        ("consent\nP-1,A\nP-2,W", "line 2, column 'consent': expected given or withdrawn"),
        ("consent\nP-1,given", "nobody in this register has withdrawn"),
        ("withdrawn\nP-1,\nP-2,", "column 'withdrawn' is empty"),
        ("opted out\nP-1,\nP-2,", "column 'opted out' is empty"),
        ("Consent status\nP-1,\nP-2,", "column 'Consent status' is empty"),
        ("study,biobank\nP-1,given,revoked\nP-2,revoked,given", "disagree"),
        (
            "withdrawn on\nP-1,2024-01-05\nP-2,",
            "line 3, column 'withdrawn on': the date is missing",
        ),
    ],
)
def test_an_unclear_register_is_refused(tmp_path, text, message):
    with pytest.raises(DataError, match=message):
        read(tmp_path, f"Patient ID,{text}")
