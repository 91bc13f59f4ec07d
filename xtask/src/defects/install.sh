#!/usr/bin/env bash
# Installs the servers of the benchmark. Older versions go into the folder that is the argument; Debian 12 has the others.
set -euo pipefail
redb_client=$(realpath "$(dirname "$0")/../../../examples/servers/redb")
cd "$1"

packages=(etcd-server etcd-client postgresql-15 redis-server nats-server zookeeper socat curl nodejs python3-venv python3-{etcd3,psycopg2,redis,kazoo})
if ! dpkg -s "${packages[@]}" > /dev/null 2>&1; then
  as_root=()
  [ "$(id -u)" = 0 ] || as_root=(sudo)
  "${as_root[@]}" apt-get update
  "${as_root[@]}" apt-get install -y --no-install-recommends "${packages[@]}"
fi

for package in etcd={3.4.3,3.4.7,3.4.16} postgresql=12.3 redis-server={6.2.6,7.0.4}; do
  [ -d "${package/=/-}" ] && continue
  command -v micromamba > /dev/null || { echo "install micromamba, which fetches $package from conda-forge" >&2; exit 1; }
  micromamba create --quiet --yes --prefix "$PWD/${package/=/-}" --channel conda-forge "$package"
done

[ -d pip ] || /usr/bin/python3 -m venv pip
for package in nats-py==2.17.0 persist-queue==1.0.0 pysyncobj==0.3.{7,8,14,17}; do
  [ -d "${package/==/-}" ] || pip/bin/pip install --quiet --target "${package/==/-}" "$package"
done

for version in 1.1.2 1.8.0; do
  [ -d "nedb-$version" ] && continue
  command -v npm > /dev/null || { echo "install npm, which fetches NeDB" >&2; exit 1; }
  npm install --silent --prefix "nedb-$version" "nedb@$version"
done

for version in 2.2.0 2.3.0; do
  [ -d "redb-$version" ] && continue
  cp -R "$redb_client" .
  cargo add --quiet --manifest-path redb/Cargo.toml "redb@=$version"
  cargo install --quiet --path redb --target-dir redb/target --root "redb-$version"
done
