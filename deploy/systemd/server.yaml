# Options of raftway-server.service. After a change: systemctl restart raftway-server
# The keys are the flags of "raftway server start": see raftway-server(1). The service itself sets data-dir and auth.

# Where the first admin token is written when the cluster forms.
admin-token-file: /var/lib/raftway/admin.token

# Encrypts secrets. All nodes and gateways of a cluster need the same file: copy it before they join.
seal-key: /etc/raftway/seal.key

# Keeps access records in /var/lib/raftway, for the console and "raftway traffic stats". They contain the addresses of clients.
analytics: on
#analytics-keep: 30d
#analytics-size: 10GiB

# Name of the node. Default: the host name.
#name: n1

# The API is for this machine only, until you give it an address that others reach. Then it speaks only https.
#api: 10.0.0.1:7400

# For a cluster of several nodes. /usr/share/doc/raftway/docs/operate/production.md explains it.
# A node that has no definitions yet gives up its cluster of one, and its first admin token, to join the others.
#peer: 10.0.0.1:7401
#join: [10.0.0.1:7401, 10.0.0.2:7401, 10.0.0.3:7401]
#expect: 3
#join-token: '@/etc/raftway/join.token'

# Hourly backups. Create the folder for the user raftway. Any other folder needs ReadWritePaths= in the service.
#backup-to: /var/backups/raftway
