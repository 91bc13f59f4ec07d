#!/bin/sh
# A member of a ZooKeeper ensemble. Arguments are passed on to Java.
set -eu
cd "$RUMORMILL_DATA"
echo "$RUMORMILL_INDEX" > myid
printf '%s\n' "dataDir=$RUMORMILL_DATA" clientPort=2181 tickTime=500 initLimit=10 syncLimit=4 preAllocSize=64 \
  admin.enableServer=false standaloneEnabled=false 4lw.commands.whitelist=srvr > zoo.cfg
for node in $RUMORMILL_NODES; do echo "server.${node##*[!0-9]}=$node:2888:3888" >> zoo.cfg; done
exec java -Xmx128m -XX:+UseSerialGC -Dzookeeper.jmx.log4j.disable=true "$@" -cp /usr/share/java/zookeeper.jar:/usr/share/java/slf4j-nop.jar \
  org.apache.zookeeper.server.quorum.QuorumPeerMain zoo.cfg
