import {
  Graph,
  layout,
  type EdgeLabel,
  type GraphLabel,
  type NodeLabel,
  type Point,
} from '@dagrejs/dagre'
import { formatLinkId, type Excerpt } from './links.ts'

/** Positions on the map, in pixels. A point is the center of its box or label. */
export type Layout = {
  readonly width: number
  readonly height: number
  readonly boxes: ReadonlyMap<string, Point>
  /** By the id of the link. `path` is in the syntax of SVG. */
  readonly arrows: ReadonlyMap<string, { readonly path: string; readonly label: Point }>
}

/** The sizes in services.css. Idle links keep the room for a label, so that nothing moves when calls begin. */
const BOX = { width: 150, height: 52 }
const LABEL = { width: 110, height: 36 }

/** Places callers to the left of the services that they call. */
export function layOut({ names, links }: Excerpt): Layout {
  const graph = new Graph<GraphLabel, NodeLabel, EdgeLabel>()
  graph.setGraph({ rankdir: 'LR', nodesep: 16, edgesep: 8, ranksep: 56, marginx: 8, marginy: 8 })
  // The library keeps ids in plain objects, where a service named `constructor` would collide.
  const idOf = (name: string): string => `service ${name}`
  for (const name of names) graph.setNode(idOf(name), { ...BOX })
  for (const { from, to } of links) graph.setEdge(idOf(from), idOf(to), { ...LABEL, labelpos: 'c' })
  layout(graph)
  const { width = 0, height = 0 } = graph.graph()
  const findBox = (name: string): Point => centerOf(graph.node(idOf(name)))
  const arrows = links.map((link) => {
    const edge = graph.edge(idOf(link.from), idOf(link.to))
    const arrow =
      link.from === link.to
        ? drawLoop(findBox(link.to))
        : { path: formatCurve(edge.points ?? []), label: centerOf(edge) }
    return [formatLinkId(link), arrow] as const
  })
  const boxes = new Map(names.map((name) => [name, findBox(name)]))
  return { width, height, boxes, arrows: new Map(arrows) }
}

/** The arrow of a service that calls itself. The library leaves room for it below the box, but its points miss the box (findings/dagre-self-loop.sh). */
function drawLoop({ x, y }: Point): { readonly path: string; readonly label: Point } {
  const [top, side] = [y + BOX.height / 2, LABEL.width / 2 + 8]
  const bottom = top + LABEL.height * 0.75
  const corners = [
    { x: x + side, y: top },
    { x: x + side, y: bottom },
    { x: x - side, y: bottom },
    { x: x - side, y: top },
  ]
  return { path: formatCurve(corners), label: { x, y: bottom } }
}

function centerOf({ x = 0, y = 0 }: NodeLabel | EdgeLabel): Point {
  return { x, y }
}

/** Returns a path that starts and ends at the outer points, and rounds the corners between them. */
function formatCurve(points: readonly Point[]): string {
  const steps = points.map(({ x, y }, at) => {
    const next = points[at + 1]
    if (at === 0) return `M${x},${y}`
    if (next === undefined) return `L${x},${y}`
    const previous = points[at - 1] ?? next
    const near = (other: Point): string => `${x + (other.x - x) / 4},${y + (other.y - y) / 4}`
    return `L${near(previous)} Q${x},${y} ${near(next)}`
  })
  return steps.join(' ')
}
