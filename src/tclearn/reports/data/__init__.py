"""The output of `tclearn data check`: a data dictionary, and a contact sheet of images."""
