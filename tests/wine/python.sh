#!/usr/bin/env bash
# Runs the Python that install.sh has put in a folder. Usage: tests/wine/python.sh FOLDER ARGUMENT...
set -euo pipefail
home=$(realpath "$1")
shift
python="Z:${home//\//\\}\\python"

export WINEPREFIX=$home/prefix WINEDEBUG=-all LANG=C.UTF-8
export WINEPATH="$python;$python\\Library\\bin;$python\\Scripts"
# numpy needs crealf, which Wine 8 lacks and conda-forge's ucrtbase has.
export WINEDLLOVERRIDES='ucrtbase=n,b;mscoree=;mshtml=;winemenubuilder.exe=d;winedbg.exe=d'
# With the C++ runtime of Wine 8, exceptions of torch corrupt the memory; conda-forge has Microsoft's.
WINEDLLOVERRIDES+=';vcruntime140,vcruntime140_1,msvcp140=n,b'
# torch's OpenMP asks for NUMA nodes, which Wine 8 cannot tell.
export KMP_AFFINITY=disabled OMP_NUM_THREADS=1
unset PYTHONDONTWRITEBYTECODE

# Under Wine, Python may fail to open streams that are not pipes.
wine "$home/python/python.exe" "$@" </dev/null 2>&1 | cat
