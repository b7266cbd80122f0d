#!/bin/sh
# Makes the plain YAML anew from the chart. Needs helm. Usage: deploy/kubernetes/render.sh [FOLDER]
set -eu
cd "$(dirname "$0")"
out=${1:-.}
render() {
  echo '# Made by render.sh from chart/: change that. For the namespace raftway; docs/operate/kubernetes.md says how to begin.'
  helm template raftway chart --namespace raftway "$@" | grep -v '^# Source: '
}
render >"$out/raftway.yaml"
render --set gateways.kind=DaemonSet --show-only templates/gateways.yaml >"$out/gateway-daemonset.yaml"
render --api-versions gateway.networking.k8s.io/v1 --show-only templates/gateway-class.yaml >"$out/gateway-class.yaml"
