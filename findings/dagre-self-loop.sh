#!/usr/bin/env bash
# In a left-to-right layout, @dagrejs/dagre draws an edge from a node to itself away from that node, and partly outside the graph.
#
# One would guess: like every other edge, a self-loop begins and ends at the border of its node. It does in dagre 0.8.5.
# What happens: in 3.1.5, none of its points touches the node, and some lie beyond the height of the graph.
# Why: the points are placed around the dummy node that reserves room for the loop, and use only the size of the real node.
# Why it matters: a map of services that draws the returned points shows a stray, clipped line for a service that calls itself.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
echo '{"private":true,"type":"module"}' > package.json
npm install --silent --no-audit --no-fund @dagrejs/dagre@3.1.5 dagre@0.8.5
cat > run.js <<'JS'
import * as current from '@dagrejs/dagre'
import old from 'dagre'

/** Returns the distance from the node to the nearest point of its loop, and whether the loop leaves the graph. */
function measure({ graphlib, layout }) {
  const graph = new graphlib.Graph().setGraph({ rankdir: 'LR' })
  graph.setNode('a', { width: 150, height: 50 }).setEdge('a', 'a', {})
  layout(graph)
  const [node, { points }, size] = [graph.node('a'), graph.edge('a', 'a'), graph.graph()]
  const gaps = points.map(({ x, y }) =>
    Math.max(Math.abs(x - node.x) - node.width / 2, Math.abs(y - node.y) - node.height / 2),
  )
  return { gap: Math.min(...gaps), isOutside: points.some(({ x, y }) => x > size.width || y > size.height) }
}

const [was, now] = [measure(old), measure(current)]
console.log('dagre 0.8.5:', was, '@dagrejs/dagre 3.1.5:', now)
if (was.gap > 0.001 || now.gap < 10 || !now.isOutside) throw new Error('this has changed')
JS
node run.js
