#!/usr/bin/env bash
# Runs the scripts of docs/clusters.md on a real one-node Slurm. Usage: tests/slurm/run.sh VENV
#
# Everything runs in new network, mount and process namespaces. No packet can leave them, and the
# kernel ends every daemon when this script ends. Slurm has its own key and files, and uses neither
# control groups nor core binding. Most of the time is spent waiting for Slurm's time limit.
set -u
venv=$(realpath "$1")
checkout=$(realpath "$(dirname "$0")/../..")
export PATH=$venv/bin:$PATH:/usr/sbin:/sbin

if [ $$ != 1 ]; then
  skip() { echo "skipped: $1"; exit 0; }
  for program in slurmctld slurmd sbatch munged mungekey ip pgrep setpriv unshare; do
    command -v $program > /dev/null ||
      skip "$program is missing; on Debian: apt-get install slurm-wlm munge iproute2 procps"
  done
  [ "$(id -u)" = 0 ] || skip "Slurm's daemons need root"
  namespaces=(unshare --net --mount --uts --ipc --pid --fork --kill-child --mount-proc)
  "${namespaces[@]}" ip link add idle0 type veth peer name idle1 ||
    skip "this system does not allow new namespaces with network interfaces"

  top=$(mktemp -d)
  trap 'rm -rf "$top"' EXIT
  if ! python -c 'import dask_jobqueue' 2> /dev/null; then
    python -m pip install --quiet --disable-pip-version-check --no-deps --target "$top/python" \
      dask-jobqueue==0.9.0 || exit 2
    export PYTHONPATH=$top/python${PYTHONPATH:+:$PYTHONPATH}
  fi
  # A waiting unshare ignores SIGTERM, so the kernel must kill it if this shell is ended.
  setpriv --pdeathsig KILL "${namespaces[@]}" bash "$0" "$venv" "$top"
  exit
fi

top=$2
chmod 755 "$top"
mkdir -p "$top"/{state,spool,dask,home,node}
unset "${!SLURM_@}" "${!SBATCH_@}"
export SLURM_CONF=$top/slurm.conf DASK_CONFIG=$top/dask

failed_count=0
check() {
  if eval "$2"; then echo "ok      $1"; else echo "FAILED  $1"; failed_count=$((failed_count + 1)); fi
}
await() {
  for _ in $(seq 3000); do eval "$1" && return; sleep 0.2; done
  echo "FAILED  waiting for: $1"
  tail "$top"/slurm*.log "$top"/home/*.log
  exit 1
}

# Slurm resolves no address, not even 127.0.0.1, unless some other interface has one.
hostname localhost
ip link set lo up
ip link add idle0 type veth peer name idle1
ip address add 10.77.0.1/32 dev idle0
ip link set idle0 up

cat > "$SLURM_CONF" <<END
ClusterName=test
SlurmctldHost=localhost(127.0.0.1)
CommunicationParameters=NoInAddrAny,NoCtldInAddrAny
SlurmUser=root
AuthInfo=socket=$top/munge.socket,cred_expire=10
StateSaveLocation=$top/state
SlurmdSpoolDir=$top/spool
SlurmctldPidFile=$top/slurmctld.pid
SlurmdPidFile=$top/slurmd.pid
SlurmctldLogFile=$top/slurmctld.log
SlurmdLogFile=$top/slurmd.log
SlurmdParameters=config_overrides
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
MpiDefault=none
MailProg=/bin/true
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
SchedulerParameters=sched_interval=2,batch_sched_delay=0
NodeName=localhost NodeAddr=127.0.0.1 CPUs=3 RealMemory=4200
PartitionName=main Nodes=localhost Default=YES State=UP
END
# Slurm 22.05 cannot tell the version of a mixed layout of control groups.
[ -d /sys/fs/cgroup/cpu ] && echo CgroupPlugin=cgroup/v1 > "$top/cgroup.conf"
echo "jobqueue: {slurm: {interface: lo, local-directory: $top/node}}" > "$top/dask/site.yaml"

mungekey --create --keyfile "$top/munge.key"
munged --key-file "$top/munge.key" --socket "$top/munge.socket" --pid-file "$top/munge.pid" \
  --log-file "$top/munge.log" --seed-file "$top/munge.seed"
slurmctld && slurmd -N localhost
await '[ "$(sinfo -h -o %T)" = idle ]'

cd "$top/home" || exit 2
for file in job.sh spread.py; do
  sed -n "/^\`\`\`.* title=$file\$/,/^\`\`\`\$/{/^\`\`\`/!p}" "$checkout/docs/clusters.md" > $file
done
# The study must go on for seconds after its first cell, so that it can be paused in time.
cat > mine.yaml <<END
study: mine
scenario: {rounds: 1, protocol: pbft}
sweep: {hospitals: [4, 7, 10, 13]}
question: {kind: mean, of: latency_us}
replications: 2000
END
cat > coalition.yaml <<END
scenario: coalition
hospitals: 4
rounds: 1
signature: Ed25519
protocol: {name: majority}
model: {kind: logistic}
training: {scheme: fedavg, steps: 2, baselines: none}
END
sed 's/^rounds: 1$/rounds: 40/' coalition.yaml > long.yaml
declare -A inputs=([run]="long.yaml --workers 2" [study]=mine.yaml [threshold]=coalition.yaml)
declare -A first_results=([run]=ledger/hospital-1/checkpoint [study]=cells/0001.jsonl [threshold]=search.part)
declare -A jobs statuses

# Every run writes to results/, so that the paths in the files are equal too.
for command in run study threshold; do
  tclearn $command ${inputs[$command]} --out results/$command --workers 1 --quiet
  statuses[$command]=$?
done
mv results local
has_local_results() {
  # These files hold the time of the start, or randomised signatures.
  diff -r -q -x study.json -x fork -x fork.anchor.json -x threshold.html -x run.json -x ledger \
    local/"$1" results/"$1"
}
job_shows() { scontrol show job "${jobs[$1]}" | grep -q "$2"; }

# The batch script. Its workers are paused after the first results, so that the job takes too long.
for command in run study threshold; do
  jobs[$command]=$(sbatch --parsable --cpus-per-task=1 --output=$command.log \
    job.sh $command ${inputs[$command]} --out results/$command)
  await "[ -e results/$command/${first_results[$command]} ]"
  kill -STOP $(pgrep --parent "$(pgrep --newest --full "bin/tclearn $command")" --full spawn_main)
done
for command in study threshold; do
  await "grep -q '^tclearn: .* workers\?$' $command.log"
  check "a waiting $command reports the one worker that Slurm grants" "grep -q ', 1 worker$' $command.log"
  scontrol update JobId="${jobs[$command]}" TimeLimit=3
done
scontrol update JobId="${jobs[run]}" TimeLimit=3
for command in study threshold run; do
  await "job_shows $command Restarts=1"
  scontrol update JobId="${jobs[$command]}" TimeLimit=60
done
await '[ -z "$(squeue -h)" ]'
for command in run study threshold; do
  check "a $command stops at its time limit" "grep -q 'tclearn $command .*--resume' $command.log"
  check "the requeued $command has the local results" "has_local_results $command"
  check "its job has the command's status" "job_shows $command ExitCode=${statuses[$command]}:0"
  check "its log has no control characters" "! grep -q $'[\r\e]' $command.log"
done
check "the requeued run is valid" "tclearn audit results/run --anchor results/run.anchor.json > audit.log"
rm -r results

python spread.py > spread.log 2>&1
check "the script for dask-jobqueue ends" "[ $? = 0 ]"
for command in study threshold; do
  check "a $command on Dask has the local results" "has_local_results $command"
done
await '[ -z "$(squeue -h)" ]'

[ $failed_count = 0 ] || { tail -n 20 ./*.log; exit 1; }
