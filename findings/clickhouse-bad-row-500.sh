#!/usr/bin/env bash
# ClickHouse 26.11.1, with the HTTP server in the wheel chdb-core.
#
# One would guess: an insert with a value that does not fit its column gets status 400, and 500 means "try again".
# What happens: it depends on the column. A bad number gets 400. An unknown Enum element, a long FixedString and a violated constraint
#   get 500, like an overloaded server. Only the error code distinguishes them.
# Source: seen in a run. src/Server/HTTP/exceptionCodeToHTTPStatus.cpp returns 500 for every code that it does not list.
# Why it matters: a log exporter that retries 5xx responses is blocked by one row. If the method is an Enum, any client can cause that row.
set -euo pipefail
folder=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill "$server"; rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv env
env/bin/pip install -q --disable-pip-version-check --no-deps chdb-core==26.11.1
port=$(python3 -c "import socket; print(socket.create_server(('127.0.0.1', 0)).getsockname()[1])")
echo "<clickhouse><listen_host>127.0.0.1</listen_host><http_port>$port</http_port></clickhouse>" > config.xml
env/bin/python -c "import chdb; chdb._chdb.query('''SYSTEM START LISTEN HTTP;
  SELECT sum(sleepEachRow(1)) FROM numbers(600) SETTINGS max_block_size = 1''', path='data')" &
server=$!
url=http://127.0.0.1:$port
curl -s -o /dev/null --retry 60 --retry-connrefused --retry-delay 1 "$url/ping"

seen=$(for type in UInt8 "Enum('GET')" 'FixedString(3)' "String, CONSTRAINT c CHECK method = 'GET'"; do
  curl -sSf "$url" -d "CREATE OR REPLACE TABLE log (method $type) ENGINE = MergeTree ORDER BY tuple()"
  curl -s -o /dev/null -w "%{http_code} $type\n" "$url" -d 'INSERT INTO log FORMAT JSONEachRow {"method": "PURGE"}'
done)
echo "$seen"
[ "$(cut -c1-3 <<< "$seen" | xargs)" = '400 500 500 500' ]
