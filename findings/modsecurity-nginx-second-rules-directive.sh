#!/usr/bin/env bash
# In nginx, `SecRuleEngine On` in a second ModSecurity directive does not override `DetectionOnly` from the first.
#
# One would guess: the last setting wins, as it does within one file. So `modsecurity_rules_file` with the distribution's
# configuration, followed by `modsecurity_rules 'SecRuleEngine On'`, would switch from logging to refusing.
# What happens: with ModSecurity 3.0.9 and its nginx connector 1.0.3 (Debian 12), the engine keeps logging only. nginx starts without a
# warning. The same two settings within one directive do switch it on.
# Source: observed with the packages below; https://github.com/owasp-modsecurity/ModSecurity-nginx describes both directives.
# Why it matters: Debian ships DetectionOnly, so an operator who adds the override believes that the firewall enforces its rules.
set -euo pipefail
dir=$(mktemp -d)
trap '[ ! -e "$dir/nginx.pid" ] || kill "$(cat "$dir/nginx.pid")"; rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq 'nginx=1.22.1-*' 'libnginx-mod-http-modsecurity=1.0.3-*' 'libmodsecurity3=3.0.9-*' \
  libfuzzy2 libgeoip1 liblua5.3-0 libmaxminddb0 libyajl2 libxml2 libcurl3-gnutls 2> /dev/null
for package in *.deb; do dpkg-deb -x "$package" root; done
LD_LIBRARY_PATH=$(echo "$dir"/root/usr/lib/*-linux-gnu)
export LD_LIBRARY_PATH
rule='SecRule ARGS:word "@streq hello" "id:1,phase:1,deny,status:403"'
server() { echo "server { listen unix:$dir/$1.sock; modsecurity on; $2 location / { try_files /none =404; } }"; }
cat > nginx.conf << EOF
load_module $dir/root/usr/lib/nginx/modules/ngx_http_modsecurity_module.so;
pid nginx.pid;
events {}
http {
  access_log off;
  client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
  $(server one "modsecurity_rules 'SecRuleEngine DetectionOnly
    SecRuleEngine On
    $rule';")
  $(server two "modsecurity_rules 'SecRuleEngine DetectionOnly'; modsecurity_rules 'SecRuleEngine On
    $rule';")
}
EOF
root/usr/sbin/nginx -p "$dir" -c nginx.conf -e error.log
status() { curl -s -o /dev/null -w '%{http_code}' --unix-socket "$dir/$1.sock" 'http://a/?word=hello'; }
seen="one directive: $(status one); two directives: $(status two)"
echo "ModSecurity 3.0.9, connector 1.0.3: $seen"
[ "$seen" = 'one directive: 403; two directives: 404' ]
