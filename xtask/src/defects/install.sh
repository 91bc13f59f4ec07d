#!/usr/bin/env bash
# Installs a suite of the benchmark: install.sh FOLDER servers|libraries. Older versions go into the folder; Debian 12 has the others.
set -euo pipefail
redb_client=$(realpath "$(dirname "$0")/../../../examples/servers/redb")
cd "$1"

from_debian() {
  dpkg -s "$@" > /dev/null 2>&1 && return
  as_root=()
  [ "$(id -u)" = 0 ] || as_root=(sudo)
  "${as_root[@]}" apt-get update
  "${as_root[@]}" apt-get install -y --no-install-recommends "$@"
}

from_conda() {
  for package; do
    [ -d "${package/=/-}" ] && continue
    command -v micromamba > /dev/null || { echo "install micromamba, which fetches $package from conda-forge" >&2; exit 1; }
    micromamba create --quiet --yes --prefix "$PWD/${package/=/-}" --channel conda-forge "$package"
  done
}

from_pypi() {
  [ -d pip ] || /usr/bin/python3 -m venv pip
  for package; do
    [ -d "${package/==/-}" ] || pip/bin/pip install --quiet --target "${package/==/-}" "$package"
  done
}

from_npm() {
  for package; do
    [ -d "${package/@/-}" ] && continue
    command -v npm > /dev/null || { echo "install npm, which fetches $package" >&2; exit 1; }
    npm install --silent --ignore-scripts --omit=optional --prefix "${package/@/-}" "$package"
  done
}

build_redb() {
  for version; do
    [ -d "redb-$version" ] && continue
    cp -R "$redb_client" .
    cargo add --quiet --manifest-path redb/Cargo.toml "redb@=$version"
    cargo install --quiet --path redb --target-dir redb/target --root "redb-$version"
  done
}

case $2 in
  servers)
    from_debian etcd-server etcd-client postgresql-15 redis-server nats-server zookeeper socat curl nodejs python3-{venv,etcd3,psycopg2,redis,kazoo}
    from_conda etcd={3.4.3,3.4.7,3.4.16} postgresql=12.3 redis-server={6.2.6,7.0.4}
    from_pypi nats-py==2.17.0 persist-queue==1.0.0 pysyncobj==0.3.{7,8,14,17}
    from_npm nedb@{1.1.2,1.8.0}
    build_redb 2.2.0 2.3.0
    ;;
  libraries)
    from_debian redis-server curl procps nodejs python3-venv
    from_pypi redis=={3.0.1,3.1.0} gunicorn=={21.2.0,22.0.0} uvicorn=={0.29.0,0.30.1}
    from_npm eventsource@{1.0.5,1.0.6} hot-shots@{7.1.0,7.2.0} write-file-atomic@5.0.1
    ;;
esac
