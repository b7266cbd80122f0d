# Options of raftway-gateway.service. After a change: systemctl restart raftway-gateway
# Every option of "raftway gateway start" can stand here: RAFTWAY_DRAIN_MS for --drain-ms. See raftway-gateway(1).

# The gateway needs a token: raftway token create --role gateway
#RAFTWAY_TOKEN=rwt_…

# The nodes that it follows, separated by commas. Default: the node on this machine.
#RAFTWAY_CONTROL=https://10.0.0.1:7400,https://10.0.0.2:7400,https://10.0.0.3:7400

# Its gateway group. The token must allow it: raftway token create --role gateway --groups public
#RAFTWAY_GROUP=public

# Folders whose files definitions may name, such as client certificates. The user raftway-gateway must be able to read them.
#RAFTWAY_ALLOW_FILES=/etc/raftway/files

# Folders that routes may serve, as NAME=DIR, separated by commas. The service cannot see /home, /root and /tmp.
#RAFTWAY_FILES=website=/srv/www

# Where it listens for requests. Automatic certificates need port 80, or port 443 with the challenge tls-alpn-01.
RAFTWAY_HTTP=0.0.0.0:8080
#RAFTWAY_HTTPS=0.0.0.0:8443

# Name of the gateway. Default: the host name.
#RAFTWAY_NAME=gw1
