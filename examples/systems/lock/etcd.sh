#!/bin/sh
# A member of the cluster. A lease must outlast an election, so a short election timeout allows leases of 1 s.
for node in $RUMORMILL_NODES; do cluster="${cluster:+$cluster,}$node=http://$node:2380"; done
exec etcd --name "$RUMORMILL_NODE" --data-dir "$RUMORMILL_DATA/etcd" --initial-cluster "$cluster" --election-timeout 500 \
  --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls "http://$RUMORMILL_NODE:2380" \
  --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls "http://$RUMORMILL_NODE:2379"
