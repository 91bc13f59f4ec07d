#!/bin/sh
# A member of a NATS cluster with JetStream. Arguments are passed on to it.
set -eu
PATH=$PATH:/usr/sbin
for node in $RUMORMILL_NODES; do routes="${routes:+$routes,}nats://$node:6222"; done
exec nats-server --name "$RUMORMILL_NODE" --jetstream --store_dir "$RUMORMILL_DATA" \
  --cluster_name test --cluster "nats://$RUMORMILL_ADDRESS:6222" --routes "$routes" "$@"
