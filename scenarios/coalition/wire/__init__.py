"""What travels between hospitals: messages, signatures, ciphertexts and blocks."""
