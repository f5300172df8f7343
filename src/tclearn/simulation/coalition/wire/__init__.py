"""The data that hospitals exchange: messages, signatures, ciphertexts and blocks."""
