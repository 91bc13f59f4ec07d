#!/bin/bash
#SBATCH --job-name=sweep
#SBATCH --cpus-per-task=1
#SBATCH --requeue
#SBATCH --open-mode=append
# A task's time is up: the program, which takes this script's place, keeps what it has done, and exits 130.
#SBATCH --signal=B:TERM@60
#
# One shard of a sweep, as a task of a job array:
#
#   export SHARDS=64 SCENARIO=lossy.json SEEDS=0..1000000 SWEEP=sweeps/lossy
#   sbatch --array=1-64 examples/contrib/sweep.sbatch
#
# A task that is lost is submitted again with the same words and --array=ITS NUMBER. So SHARDS is said, not asked of
# Slurm: to a task submitted again alone SLURM_ARRAY_TASK_COUNT is 1.
set -euo pipefail
: "${SHARDS:?how many shards}" "${SCENARIO:?which scenario}" "${SEEDS:?which seeds}" "${SWEEP:?the folder}"

# A failing run is a finding, not a broken task: 0, so that Slurm does not count it as one.
exec rumormill sweep "$SCENARIO" --seeds "$SEEDS" ${VARY:+--vary "$VARY"} \
  --shard "$SLURM_ARRAY_TASK_ID/$SHARDS" --out "$SWEEP/part-$SLURM_ARRAY_TASK_ID" \
  --jobs "${SLURM_CPUS_PER_TASK:-1}" --fail-exit 0
