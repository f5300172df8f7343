"""The default number of workers in containers and batch jobs, on a host with 64 processors."""

import os
from contextlib import closing

import pytest

from tclearn import system
from tclearn.osutil.engines.choice import EngineChoice
from tclearn.osutil.workers import default_worker_count

GIB = 2**30
ALL = min(64, system.WORKERS_MAX)
VERSION_1 = "5:memory:/docker/a\n4:cpu,cpuacct:/docker/a\n1:name=systemd:/a:b"
PERIOD = {"cpu/cpu.cfs_period_us": 100_000}
SLURM_VARIABLES = "SLURM_CPUS_PER_TASK", "SLURM_CPUS_ON_NODE"
CASES = {
    "no /proc": (None, {}, ALL),
    "no limit": ("0::/", {"cpu.max": "max 100000", "memory.max": "max"}, ALL),
    "quota": ("0::/", {"cpu.max": "200000 100000"}, 2),
    "a part of a processor": ("0::/", {"cpu.max": "50000 100000"}, 1),
    "memory": ("0::/", {"memory.max": 2 * GIB}, 3),
    "too little memory": ("0::/", {"memory.max": GIB // 4}, 1),
    "a group above": ("0::/job/step", {"job/memory.max": 4 * GIB, "job/step/memory.max": "max"}, 7),
    "another's group": ("0::/job", {"other/memory.max": GIB}, ALL),
    "version 1, quota": (VERSION_1, {"cpu/cpu.cfs_quota_us": 300_000, **PERIOD}, 3),
    "version 1, no quota": (VERSION_1, {"cpu/cpu.cfs_quota_us": -1, **PERIOD}, ALL),
    "version 1, memory": (VERSION_1, {"memory/docker/a/memory.limit_in_bytes": 3 * GIB}, 5),
}


@pytest.mark.parametrize("case", CASES)
def test_the_workers_fit_the_limits(case, tmp_path, monkeypatch):
    for name in SLURM_VARIABLES:
        monkeypatch.delenv(name, raising=False)
    groups, limits, expected = CASES[case]
    files = {f"sys/fs/cgroup/{name}": content for name, content in limits.items()}
    if groups is not None:
        files["proc/self/cgroup"] = groups
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{content}\n")
    monkeypatch.setattr(system, "_ROOT", tmp_path)
    monkeypatch.setattr(os, "process_cpu_count", lambda: 64)
    assert default_worker_count() == expected


@pytest.mark.parametrize(
    ("per_task", "on_node", "expected"),
    [("4", "16", 4), ("", "16", 16), ("1", "", 1), ("999", "", ALL), ("0", "2(x3)", ALL)],
)
def test_slurms_grant_limits_only_the_default(per_task, on_node, expected, tmp_path, monkeypatch):
    monkeypatch.setattr(system, "_ROOT", tmp_path)
    monkeypatch.setattr(os, "process_cpu_count", lambda: 64)
    for name, value in zip(SLURM_VARIABLES, (per_task, on_node), strict=True):
        monkeypatch.setenv(name, value)
    assert default_worker_count() == expected
    with closing(EngineChoice(workers=20).start()) as engine:
        assert engine.capacity == 40
