#!/bin/sh
# MariaDB with Galera on each node. The first node creates the data and the cluster; the others copy the data from it with rsync.
set -eu
if [ "$(id -u)" = 0 ]; then
  chown mysql "$RUMORMILL_DATA"
  exec setpriv --reuid mysql --regid mysql --clear-groups "$0" "$@"
fi
PATH=$PATH:/usr/sbin
cd "$RUMORMILL_DATA"
cat > my.cnf << CONFIG
[mysqld]
datadir = $RUMORMILL_DATA/mysql
socket = $RUMORMILL_DATA/socket
bind-address = 0.0.0.0
skip-name-resolve
table-open-cache = 64
table-open-cache-instances = 1
binlog-format = row
innodb-buffer-pool-size = 8M
innodb-log-file-size = 4M
innodb-data-file-path = ibdata1:3M:autoextend
innodb-use-native-aio = off
[galera]
wsrep-on = on
wsrep-provider = /usr/lib/galera/libgalera_smm.so
wsrep-provider-options = gcache.size=1M;gcache.page_size=1M
wsrep-cluster-address = gcomm://$(echo "$RUMORMILL_ADDRESSES" | tr ' ' ,)
wsrep-node-address = $RUMORMILL_ADDRESS
wsrep-sst-method = rsync
CONFIG
if [ ! -d mysql ] && [ "$RUMORMILL_NODE" = "${RUMORMILL_NODES%% *}" ]; then
  mariadb-install-db --defaults-file="$PWD/my.cnf" --skip-test-db --wsrep-on=off
  set -- --wsrep-new-cluster "$@"
fi
mkdir -p mysql
exec mariadbd --defaults-file="$PWD/my.cnf" "$@"
