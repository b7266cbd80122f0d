import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Progress } from './spread.ts'

/** The line to one box. A pulse runs along it whenever `version` grows. Null: the box has not received anything new. */
export type Wire = {
  readonly id: string
  readonly progress: Progress
  readonly version: number | null
}

type WiresProps = {
  /** One for each child of the element that follows. */
  readonly wires: readonly Wire[]
  /** The position on the path of a change, from 0. Later stages pulse later. */
  readonly stage: number
}

const HEIGHT_PX = 48

/** Lines from the center to the boxes below. If those need several rows, one line leads to a frame around them. */
export function Wires({ wires, stage }: WiresProps) {
  const svg = useRef<SVGSVGElement>(null)
  const [layout, setLayout] = useState({ center: 0, ends: [] as number[], isWrapped: false })
  useLayoutEffect(() => {
    const [own, below] = [svg.current, svg.current?.nextElementSibling]
    if (!own || !below) return undefined
    const measure = (): void => {
      const { left, width } = own.getBoundingClientRect()
      const boxes = Array.from(below.children, (child) => child.getBoundingClientRect())
      const ends = boxes.map((box) => box.left + box.width / 2 - left)
      setLayout({
        center: width / 2,
        ends,
        isWrapped: boxes.some(({ top }) => top !== boxes[0]?.top),
      })
    }
    measure()
    const observer = new ResizeObserver(measure)
    observer.observe(own)
    return () => observer.disconnect()
  }, [wires.length, layout.isWrapped])
  const { center, ends, isWrapped } = layout
  return (
    <svg
      ref={svg}
      class={isWrapped ? 'wires is-bundled' : 'wires'}
      height={HEIGHT_PX}
      aria-hidden="true"
    >
      {(isWrapped ? [bundle(wires)] : wires).map((wire, at) => {
        const end = isWrapped ? center : (ends[at] ?? center)
        const path = `M${center} 0C${center} ${HEIGHT_PX * 0.8} ${end} ${HEIGHT_PX * 0.2} ${end} ${HEIGHT_PX}`
        return <Line key={wire.id} {...{ wire, path, end, stage }} />
      })}
    </svg>
  )
}

function bundle(wires: readonly Wire[]): Wire {
  const has = (progress: Progress): boolean => wires.some((wire) => wire.progress === progress)
  const progress = (['behind', 'current', 'lost'] as const).find(has) ?? 'unknown'
  return { id: '', progress, version: Math.max(...wires.map(({ version }) => version ?? 0)) }
}

type LineProps = {
  readonly wire: Wire
  readonly path: string
  readonly end: number
  readonly stage: number
}

function Line({ wire: { progress, version }, path, end, stage }: LineProps) {
  // What a box had when it appeared is not news.
  const seen = useRef({ first: version, latest: version ?? 0 }).current
  seen.first ??= version
  seen.latest = Math.max(seen.latest, version ?? 0)
  return (
    <g class={`is-${progress}`}>
      <path d={path} />
      {seen.latest > (seen.first ?? 0) ? (
        <path
          key={seen.latest}
          class="pulse"
          d={path}
          pathLength={1}
          style={{ '--stage': stage }}
        />
      ) : null}
      <circle cx={end} cy={HEIGHT_PX} r={3.5} />
    </g>
  )
}
