# Part of the scripts of all packages. Does nothing if it was done before.
if ! getent passwd raftway >/dev/null; then
  useradd --system --user-group --no-create-home --home-dir /var/lib/raftway --shell /usr/sbin/nologin raftway
fi
if ! getent passwd raftway-gateway >/dev/null; then
  useradd --system --user-group --no-create-home --home-dir /var/lib/raftway-gateway --shell /usr/sbin/nologin raftway-gateway
fi
# Each service reads its own options, which may contain a token.
[ ! -e /etc/raftway/server.yaml ] || chgrp raftway /etc/raftway/server.yaml
[ ! -e /etc/raftway/gateway.yaml ] || chgrp raftway-gateway /etc/raftway/gateway.yaml
# Nodes encrypt secrets with this key. All nodes of a cluster need the same one.
if [ ! -e /etc/raftway/seal.key ]; then
  (umask 077 && head -c 32 /dev/urandom | base64 >/etc/raftway/seal.key)
  chgrp raftway /etc/raftway/seal.key
  chmod 640 /etc/raftway/seal.key
fi
