# Options of raftway-server.service. After a change: systemctl restart raftway-server
# Every option of "raftway server start" can stand here: RAFTWAY_SCRUB_RATE for --scrub-rate. See raftway-server(1).

# Where the first admin token is written when the cluster forms.
RAFTWAY_ADMIN_TOKEN_FILE=/var/lib/raftway/admin.token

# Encrypts secrets. All nodes and gateways of a cluster need the same file: copy it before they join.
RAFTWAY_SEAL_KEY_FILE=/etc/raftway/seal.key

# Keeps access records in /var/lib/raftway, for the console and "raftway stats". They contain the addresses of clients.
RAFTWAY_ANALYTICS=on
#RAFTWAY_ANALYTICS_KEEP=30d
#RAFTWAY_ANALYTICS_SIZE=10GiB

# Name of the node. Default: the host name.
#RAFTWAY_NAME=n1

# The API is for this machine only, until you give it an address that others reach. Then it speaks only https.
#RAFTWAY_API=10.0.0.1:7400

# For a cluster of several nodes. /usr/share/doc/raftway/docs/operate/production.md explains it.
# A node that has no definitions yet gives up its cluster of one, and its first admin token, to join the others.
#RAFTWAY_PEER=10.0.0.1:7401
#RAFTWAY_JOIN=10.0.0.1:7401,10.0.0.2:7401,10.0.0.3:7401
#RAFTWAY_EXPECT=3
#RAFTWAY_JOIN_TOKEN=@/etc/raftway/join.token

# Hourly backups. Create the folder for the user raftway. Any other folder needs ReadWritePaths= in the service.
#RAFTWAY_BACKUP_TO=/var/backups/raftway
