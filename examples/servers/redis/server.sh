#!/bin/sh
# Redis and a Sentinel on each node. The first node begins as the primary. Both programs rewrite their files after a failover.
# The timeouts are those of the tutorial in the manual of Sentinel. Arguments are passed on to Redis.
set -eu
cd "$RUMORMILL_DATA"
primary=${RUMORMILL_ADDRESSES%% *}
majority=$(($(echo "$RUMORMILL_NODES" | wc -w) / 2 + 1))
if [ ! -f sentinel.conf ]; then
  printf '%s\n' 'protected-mode no' 'appendonly yes' 'appendfsync always' 'repl-diskless-sync-delay 0' > redis.conf
  [ "$primary" = "$RUMORMILL_ADDRESS" ] || echo "replicaof $primary 6379" >> redis.conf
  printf '%s\n' 'protected-mode no' "sentinel monitor main $primary 6379 $majority" \
    'sentinel down-after-milliseconds main 5000' 'sentinel failover-timeout main 60000' > sentinel.conf
fi
redis-server redis.conf "$@" &
# A Sentinel that starts before the replicas have connected learns of them only 10 s later.
sleep 1
exec redis-server sentinel.conf --sentinel
