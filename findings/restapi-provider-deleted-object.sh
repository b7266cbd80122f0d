#!/usr/bin/env bash
# The provider Mastercard/restapi cannot plan once an object has been deleted outside of OpenTofu.
#
# One would guess: a 404 during the refresh removes the object from the state, and the plan creates it again, as with other providers.
# What happens: in 3.0.0, the plan fails with "Invalid JSON String Value" for an empty `data`, until `tofu state rm` removes the object.
#   With `ignore_changes_to`, the error is "Error Parsing Plan Data".
# Why it matters: one deleted object blocks all changes of the whole configuration.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill "${server:-}" 2>/dev/null || true; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$PWD/env" -c conda-forge opentofu=1.11.5 terraform-provider-restapi=3.0.0 >/dev/null
mkdir -p mirror/registry.opentofu.org/mastercard
cp -r env/plugins/registry.terraform.io/hashicorp/restapi mirror/registry.opentofu.org/mastercard/
cat > server.mjs <<'JS'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'

const server = createServer(async (request, response) => {
  if (request.method === 'POST') writeFileSync('object', await text(request))
  if (existsSync('object')) response.end(readFileSync('object'))
  else response.writeHead(404).end('{"error":"not found"}')
}).listen(0, '127.0.0.1', () => writeFileSync('port', String(server.address().port)))
JS
node server.mjs &
server=$!
for _ in $(seq 300); do [ -s port ] || sleep 0.1; done
cat > main.tf <<HCL
terraform {
  required_providers {
    restapi = { source = "Mastercard/restapi", version = "3.0.0" }
  }
}
provider "restapi" {
  uri = "http://127.0.0.1:$(cat port)"
}
resource "restapi_object" "a" {
  path = "/objects"
  data = jsonencode({ id = "a" })
}
HCL
tofu() { TF_CLI_ARGS=-no-color env/bin/tofu "$@" 2>&1; }
tofu init -plugin-dir=mirror >/dev/null
tofu apply -auto-approve >/dev/null
rm object
plan=$(tofu plan || true)
grep -E 'Error|Plan:|No changes' <<<"$plan"
grep -q 'Invalid JSON String Value' <<<"$plan" || { echo 'this has changed'; exit 1; }
tofu state rm restapi_object.a >/dev/null
tofu plan | grep 'Plan: 1 to add'
