# Options of raftway-gateway.service. After a change: systemctl reload raftway-gateway, or restart for name, group, workers and ports.
# The keys are the flags of "raftway gateway start": see raftway-gateway(1). The service itself sets data-dir.

# The gateway needs a token: raftway token create --role gateway
#token: rwt_…

# The nodes that it follows. Default: the node on this machine.
#control: [https://10.0.0.1:7400, https://10.0.0.2:7400, https://10.0.0.3:7400]

# Its gateway group. The token must allow it: raftway token create --role gateway --groups public
#group: public

# Folders whose files definitions may name, such as client certificates. The user raftway-gateway must be able to read them.
#allow-files: /etc/raftway/files

# Folders that routes may serve, by name. The service cannot see /home, /root and /tmp.
#files: { website: /srv/www }

# Where it listens for requests. Automatic certificates need port 80, or port 443 with the challenge tls-alpn-01.
#http: 0.0.0.0:8080
#https: 0.0.0.0:8443

# Name of the gateway. Default: the host name.
#name: gw1
