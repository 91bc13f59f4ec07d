#!/bin/sh
# Asks the leader of the stream to step down. The request is written in the text protocol of NATS.
printf '%s\r\n' 'CONNECT {}' 'SUB reply 1' "PUB \$JS.API.STREAM.LEADER.STEPDOWN.set reply 0" '' |
  socat -t 2 - TCP:127.0.0.1:4222,shut-none | grep '"success":true'
