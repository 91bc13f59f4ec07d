#!/bin/sh
# Succeeds if this node has the cluster's data and takes part in replication.
mariadb --no-defaults --socket "$RUMORMILL_DATA/socket" -Ne "SHOW STATUS LIKE 'wsrep_local_state_comment'" | grep Synced
