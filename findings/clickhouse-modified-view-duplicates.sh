#!/usr/bin/env bash
# ClickHouse 26.11.1, with the HTTP server in the wheel chdb-core.
#
# One would guess: ALTER TABLE ... MODIFY QUERY with the query that a materialized view already has changes nothing.
# What happens: after the next restart, the target of that view accepts a deduplication token again, and has the row twice. The target of
#   an equal view that was never modified has it once.
# Source: seen in a run. The deduplication log of the target survives the restart, and then has two hashes for the same token.
# Why it matters: gateways send their unconfirmed records again after a restart, so a routine migration later doubles billed requests.
set -euo pipefail
folder=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill "$server"; rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv env
env/bin/pip install -q --disable-pip-version-check --no-deps chdb-core==26.11.1
port=$(python3 -c "import socket; print(socket.create_server(('127.0.0.1', 0)).getsockname()[1])")
echo "<clickhouse><listen_host>127.0.0.1</listen_host><http_port>$port</http_port></clickhouse>" > config.xml
url=http://127.0.0.1:$port
start() {
  env/bin/python -c "import chdb; chdb._chdb.query('''SYSTEM START LISTEN HTTP;
    SELECT sum(sleepEachRow(1)) FROM numbers(600) SETTINGS max_block_size = 1''', path='data')" &
  server=$!
  curl -s -o /dev/null --retry 60 --retry-connrefused --retry-delay 1 "$url/ping"
}
query() { curl -sSf "$url?async_insert=0&insert_deduplication_token=a&deduplicate_blocks_in_dependent_materialized_views=1" -d "$1"; }
insert() {
  query 'INSERT INTO log.incoming VALUES (200)'
  query 'SELECT (SELECT count() FROM log.plain), (SELECT count() FROM log.modified) FORMAT CSV'
}

start
query 'CREATE DATABASE log'
query 'CREATE TABLE log.incoming (status UInt16) ENGINE = Null'
for table in plain modified; do
  query "CREATE TABLE log.$table (status UInt16) ENGINE = MergeTree ORDER BY status SETTINGS non_replicated_deduplication_window = 100"
  query "CREATE MATERIALIZED VIEW log.${table}_view TO log.$table AS SELECT status FROM log.incoming"
done
query 'ALTER TABLE log.modified_view MODIFY QUERY SELECT status FROM log.incoming'
seen="$(insert) $(insert)"
kill "$server"
wait "$server" || true
start
seen="$seen $(insert)"
echo "rows (plain,modified) after the insert, a repeat, and a repeat after the restart: $seen"
[ "$seen" = '1,1 1,1 1,2' ]
