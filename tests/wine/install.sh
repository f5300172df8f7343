#!/usr/bin/env bash
# Installs Wine, and in a folder the Python of Windows with all that the tests need.
# For Debian 12 on x86-64, with micromamba. Usage, in the checkout: tests/wine/install.sh FOLDER
set -euo pipefail

if ! command -v micromamba >/dev/null; then
  echo "The Python of Windows comes from conda-forge; install micromamba first." >&2
  exit 2
fi
if ! command -v wine >/dev/null || ! command -v x86_64-w64-mingw32-ld >/dev/null; then
  packages=(wine wine64 binutils-mingw-w64-x86-64)
  if [ "$(id -u)" != 0 ]; then
    echo "Install Wine first: sudo apt-get install ${packages[*]}" >&2
    exit 2
  fi
  apt-get update -qq
  apt-get install -y -qq --no-install-recommends "${packages[@]}"
fi

mkdir -p "$1"
home=$(realpath "$1")
version=$(cat .python-version)
python() { tests/wine/python.sh "$home" "$@"; }

if [ ! -e "$home/python/python.exe" ]; then
  micromamba create -qy -p "$home/python" --platform win-64 --override-channels -c conda-forge "python=$version"
  rm -rf "$home/python/lib"  # pip in the layout of Linux, which Wine would confuse with Lib
fi

# Unlike pip, uv evaluates the markers of dependencies for the system that it is told.
python3 -m venv "$home/uv"
"$home/uv/bin/pip" install --quiet --disable-pip-version-check uv
"$home/uv/bin/uv" pip install --quiet --python-platform windows --python-version "$version" \
  --target "$home/python/Lib/site-packages" --constraint constraints.txt \
  --requirement pyproject.toml --extra test-quick editables hatchling pip

export WINEPREFIX=$home/prefix WINEDEBUG=-all WINEDLLOVERRIDES='mscoree=;mshtml=;winemenubuilder.exe=d'
wine winecfg -v win10

# Libraries in Rust take random bytes from ProcessPrng, which Wine 8 lacks. This DLL has no code:
# it forwards that name to RtlGenRandom.
printf 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' > "$home/prng.def"
x86_64-w64-mingw32-as -o "$home/empty.o" /dev/null
x86_64-w64-mingw32-ld --shared -e 0 -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll" \
  "$home/empty.o" "$home/prng.def"

# `shutil` and `platform` can do without these two, which call functions that Wine 8 lacks.
echo 'import sys, _winapi; vars(_winapi).pop("CopyFile2", None); sys.modules["_wmi"] = None' \
  > "$home/python/Lib/site-packages/wine.pth"

python -m pip install --isolated --quiet --no-index --no-deps --no-build-isolation --editable .
