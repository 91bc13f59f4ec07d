#!/bin/sh
# PostgreSQL on one node. Arguments are passed on to it, such as --synchronous_commit=off.
set -eu
if [ "$(id -u)" = 0 ]; then
  chown postgres "$RUMORMILL_DATA"
  exec setpriv --reuid postgres --regid postgres --clear-groups "$0" "$@"
fi
for debian in /usr/lib/postgresql/*/bin; do PATH=$PATH:$debian; done
export PGDATA="$RUMORMILL_DATA/cluster"
if [ ! -d "$PGDATA" ]; then
  initdb --username test --auth trust --encoding UTF8 --no-locale --no-sync --wal-segsize 1
  echo 'host all all all trust' >> "$PGDATA/pg_hba.conf"
else
  # A power loss during a start can leave this file empty, and then PostgreSQL refuses to start.
  rm -f "$PGDATA/postmaster.pid"
fi
# After a crash, one syncfs is much faster than a sync of each file. The setting needs PostgreSQL 14.
read -r version < "$PGDATA/PG_VERSION"
[ "$version" -lt 14 ] || set -- --recovery_init_sync_method="${RECOVERY_SYNC:-fsync}" "$@"
exec postgres -h 0.0.0.0 -k '' --shared_buffers=4MB --deadlock_timeout=20ms "$@"
