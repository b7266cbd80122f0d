#!/usr/bin/env bash
# openapi-python-client 0.29.1, with an OpenAPI 3.1 document.
#
# One would guess: an `enum` that lists numbers and strings, such as [404, "5xx"], becomes a union type, or stops the generator.
# What happens: the generator prints a warning, leaves out the model and the operation that uses it, and exits with 0. The same values
#   as `anyOf` of two enums generate the whole client.
# Source: seen in a run. JSON Schema 2020-12, Validation 6.1.2, allows elements of any type in one `enum`.
# Why it matters: lists of statuses and status classes are common in the APIs of gateways. A pipeline that publishes the client stays
#   green, and the call is simply missing. `--fail-on-warning` makes it fail.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv env
env/bin/pip install -q --disable-pip-version-check openapi-python-client==0.29.1
echo 'post_hooks: []' > config.yaml

generate() {
  cat > "$1.json" <<JSON
{"openapi": "3.1.0", "info": {"title": "Rules", "version": "1"},
 "paths": {"/rules": {"post": {"operationId": "addRule", "responses": {"204": {"description": "Added"}},
   "requestBody": {"content": {"application/json": {"schema": {"\$ref": "#/components/schemas/Rule"}}}}}}},
 "components": {"schemas": {"Rule": {"type": "object", "properties": {"status": $2}}}}}
JSON
  status=0
  env/bin/openapi-python-client generate --path "$1.json" --config config.yaml --meta none --output-path "$1" "${@:3}" > "$1.log" 2>&1 || status=$?
  echo "$1: exit $status, $(find "$1" -name add_rule.py | wc -l) operation, $(find "$1" -name rule.py | wc -l) model"
}

seen=$(
  generate mixed '{"enum": [404, "5xx"]}'
  generate strict '{"enum": [404, "5xx"]}' --fail-on-warning
  generate split '{"anyOf": [{"enum": [404]}, {"enum": ["5xx"]}]}'
)
echo "$seen"
grep -i -A4 'warning' mixed.log
[ "$seen" = 'mixed: exit 0, 0 operation, 0 model
strict: exit 1, 0 operation, 0 model
split: exit 0, 1 operation, 1 model' ]
