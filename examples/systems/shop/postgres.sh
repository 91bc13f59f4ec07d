#!/bin/sh
# Runs PostgreSQL. With the argument `init`, creates its files instead, and executes the SQL on stdin.
set -eu
for debian in /usr/lib/postgresql/*/bin; do PATH=$PATH:$debian; done
export PGDATA="$RUMORMILL_DATA/cluster"
cd "$RUMORMILL_DATA"

# PostgreSQL refuses to run as root.
as_user=
if [ "$(id -u)" = 0 ]; then
  chown nobody .
  as_user="setpriv --reuid nobody --regid $(id -g nobody) --clear-groups"
fi

if [ "${1-}" = init ]; then
  $as_user initdb --username shop --auth trust --encoding UTF8 --no-locale --no-sync --wal-segsize 1
  echo 'host all all all trust' >> "$PGDATA/pg_hba.conf"
  exec $as_user postgres --single --exit_on_error=on postgres
fi
# A power loss during a start can leave this file empty, and then PostgreSQL refuses to start.
rm -f "$PGDATA/postmaster.pid"
# The timeout frees the locks of an application that has lost power. With syncfs, recovery does not sync each file.
exec $as_user postgres -h 0.0.0.0 -k '' --shared_buffers=2MB --idle_in_transaction_session_timeout=1s --recovery_init_sync_method=syncfs
