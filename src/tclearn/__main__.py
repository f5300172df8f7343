"""``python -m tclearn``."""

from . import main

if __name__ == "__main__":
    main()
