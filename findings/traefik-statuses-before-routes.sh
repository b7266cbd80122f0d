#!/usr/bin/env bash
# Traefik serves no new HTTPRoute until it has written the status of all of them, at five per second.
#
# One would guess: a controller first serves the routes, and then reports them. A route that says Accepted is served.
# What happens: with 100 new HTTPRoutes, the first is Accepted at once, but responds with 404 until the last one has its status,
# about 20 seconds later. With 3,000 routes we saw ten minutes.
# Source: this run. The rate matches the default limit of client-go, five requests per second.
# Why it matters: routes that move to Traefik together, or that are restored from a backup without their statuses, are all down for
# that time. `kubectl wait` for the condition Accepted does not show it.
set -euo pipefail
dir=$(mktemp -d)
pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null; wait 2>/dev/null; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$dir/env" --override-channels -c conda-forge \
  traefik=3.7.1 kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 jq=1 >/dev/null
export PATH=$dir/env/bin:$PATH KUBECONFIG=$dir/kubeconfig KUBECACHEDIR=$dir/cache
unzip -q "$(go mod download -json sigs.k8s.io/gateway-api@v1.7.1 | jq -r .Zip)" '*/config/crd/standard/*'

free_port() { python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])'; }
retry() { for _ in $(seq 600); do "$@" >/dev/null 2>&1 && return; sleep 0.2; done; "$@"; }
etcd=http://127.0.0.1:$(free_port) api=$(free_port) web=$(free_port) token=$(openssl rand -hex 16)
openssl genrsa -out accounts.pem 2048 2>/dev/null
echo "$token,admin,admin,system:masters" > tokens.csv
etcd --data-dir data --listen-client-urls "$etcd" --advertise-client-urls "$etcd" \
  --listen-peer-urls "http://127.0.0.1:$(free_port)" --unsafe-no-fsync >etcd.log 2>&1 &
pids+=($!)
kube-apiserver --etcd-servers "$etcd" --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --secure-port "$api" \
  --endpoint-reconciler-type none --cert-dir certs --token-auth-file tokens.csv --service-account-issuer https://issuer.test \
  --service-account-key-file accounts.pem --service-account-signing-key-file accounts.pem >api.log 2>&1 &
pids+=($!)
{
  kubectl config set-cluster test --server "https://127.0.0.1:$api" --insecure-skip-tls-verify
  kubectl config set-credentials admin --token "$token"
  kubectl config set-context test --cluster test --user admin
  kubectl config use-context test
} >/dev/null
retry kubectl get namespace default
kubectl create -f sigs.k8s.io/*/config/crd/standard >/dev/null

cat > objects.yaml <<YAML
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: traefik }
spec: { controllerName: traefik.io/gateway-controller }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: web }
spec: { gatewayClassName: traefik, listeners: [{ name: http, protocol: HTTP, port: $web }] }
YAML
for number in $(seq -w 100); do
  cat >> objects.yaml <<YAML
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: route-$number }
spec:
  parentRefs: [{ name: web }]
  rules:
    - matches: [{ path: { value: /$number } }]
      filters: [{ type: RequestRedirect, requestRedirect: { hostname: example.com } }]
YAML
done
retry kubectl apply --server-side -f objects.yaml

accepted() { kubectl get httproutes -o json | jq '[.items[].status.parents[]?.conditions[] | select(.type == "Accepted" and .status == "True")] | length'; }
served() { for number in $(seq -w 100); do echo "http://127.0.0.1:$web/$number"; done | xargs curl -sI | grep -c '^HTTP/1.1 302' || true; }
has_accepted() { [ "$(accepted)" -ge "$1" ]; }
serves_all() { [ "$(served)" = 100 ]; }

traefik "--entrypoints.web.address=127.0.0.1:$web" --providers.kubernetesgateway --global.checknewversion=false >traefik.log 2>&1 &
pids+=($!)
SECONDS=0
retry has_accepted 50
halfway=$(served)
echo "traefik 3.7.1, 100 new HTTPRoutes"
echo "  after $SECONDS s: at least 50 are Accepted, $halfway are served"
retry serves_all
echo "  after $SECONDS s: $(accepted) are Accepted, $(served) are served"
if [ "$halfway" != 0 ] || [ "$SECONDS" -lt 15 ]; then
  echo 'this has changed' >&2
  exit 1
fi
