#!/bin/sh
# Asks the leader to hand over to this member.
set -eu
for node in $RUMORMILL_NODES; do endpoints="${endpoints:+$endpoints,}$node:2379"; done
exec etcdctl --endpoints "$endpoints" move-leader "$(etcdctl endpoint status | cut -d ' ' -f 2 | tr -d ,)"
