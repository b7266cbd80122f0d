import { Ban, TriangleAlert } from 'lucide-preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { formatShare, formatShort } from '#extensions/console/web/components/format.ts'
import { href } from '#extensions/console/web/shell/router.ts'
import { ALL_GROUPS } from '#shared/base/groups.ts'
import type { Service, Traffic } from '../contracts.ts'
import { Replicas } from './columns.tsx'
import { layOut, type Layout } from './layout.ts'
import {
  classifyTraffic,
  formatCaller,
  formatLinkId,
  mostUrgentFirst,
  type Excerpt,
  type Link,
} from './links.ts'

type ServiceMapProps = {
  readonly excerpt: Excerpt
  readonly services: readonly Service[]
  /** The service whose page this is. */
  readonly current?: string
}

const LEGEND = { active: 'Calls', failing: 'Failing', denied: 'Denied', idle: 'Allowed, no calls' }

/** Draws who calls whom. Each state has its own line style, and problems have an icon and a text. */
export function ServiceMap({ excerpt, services, current }: ServiceMapProps) {
  const { names, links } = excerpt
  const { width, height, boxes, arrows } = useMemo(
    () => layOut(excerpt),
    [JSON.stringify([names, links.map(formatLinkId)])],
  )
  const view = useScrollToUrgent(links, arrows)
  /** The service under the pointer, or with the focus. */
  const [pointed, setPointed] = useState<string | null>(null)
  const classOf = ({ from, to, traffic }: Link): string => {
    const isFaded = pointed !== null && from !== pointed && to !== pointed
    return `map-${classifyTraffic(traffic)}${isFaded ? ' map-faded' : ''}`
  }
  // The keyboard visits the services from left to right.
  const placed = [...boxes].toSorted(([, a], [, b]) => a.x - b.x || a.y - b.y)
  return (
    <>
      <section ref={view} class="map" aria-label="Map of calls" tabIndex={0}>
        <div class="map-canvas" style={{ width: `${width}px`, height: `${height}px` }}>
          <svg width={width} height={height} aria-hidden="true">
            <Arrowheads />
            {links.map((link) => (
              <path
                key={formatLinkId(link)}
                class={`map-line ${classOf(link)}`}
                d={arrows.get(formatLinkId(link))?.path}
                marker-end={`url(#arrow-${classifyTraffic(link.traffic)})`}
              />
            ))}
          </svg>
          {placed.map(([name, center]) => (
            <div
              key={name}
              class="map-place"
              style={toPosition(center)}
              onPointerEnter={() => setPointed(name)}
              onPointerLeave={() => setPointed(null)}
              onFocusIn={() => setPointed(name)}
              onFocusOut={() => setPointed(null)}
            >
              <Box
                name={name}
                service={services.find((each) => each.name === name)}
                isCurrent={name === current}
              />
            </div>
          ))}
          <ul class="map-labels">
            {links.map((link) => (
              <li
                key={formatLinkId(link)}
                class={`map-place ${classOf(link)}`}
                style={toPosition(arrows.get(formatLinkId(link))?.label)}
              >
                <span class="unseen">
                  {formatCaller(link.from)} {link.traffic === null ? 'may call' : 'calls'} {link.to}
                </span>
                {link.traffic === null ? null : <Label traffic={link.traffic} />}
              </li>
            ))}
          </ul>
        </div>
      </section>
      <Legend />
    </>
  )
}

/** Returns the reference for the scrolling element. A large map starts at its most urgent link. */
function useScrollToUrgent(links: readonly Link[], arrows: Layout['arrows']) {
  const view = useRef<HTMLElement>(null)
  useLayoutEffect(() => {
    const [first] = links.toSorted(mostUrgentFirst)
    const center = first && arrows.get(formatLinkId(first))?.label
    if (center === undefined || view.current === null) return
    const { clientWidth, clientHeight } = view.current
    view.current.scrollTo(center.x - clientWidth / 2, center.y - clientHeight / 2)
  }, [arrows])
  return view
}

function toPosition({ x, y } = { x: 0, y: 0 }) {
  return { left: `${x}px`, top: `${y}px` }
}

function Arrowheads() {
  return (
    <defs>
      {Object.keys(LEGEND).map((state) => (
        <marker
          key={state}
          id={`arrow-${state}`}
          class={`map-${state}`}
          markerUnits="userSpaceOnUse"
          markerWidth={10}
          markerHeight={10}
          refX={9}
          refY={5}
          orient="auto"
        >
          <path d="M0,0 L10,5 L0,10 z" fill="currentColor" />
        </marker>
      ))}
    </defs>
  )
}

type BoxProps = {
  readonly name: string
  /** Undefined: the group only calls, like an edge gateway. */
  readonly service: Service | undefined
  readonly isCurrent: boolean
}

function Box({ name, service, isCurrent }: BoxProps) {
  if (name === ALL_GROUPS) return <div class="map-box map-caller">{formatCaller(name)}</div>
  return (
    <a
      class={service === undefined ? 'map-box map-caller' : 'map-box'}
      href={href(['services', name])}
      title={name}
      aria-current={isCurrent ? 'page' : undefined}
    >
      <strong>{name}</strong>{' '}
      {service === undefined ? <span class="hint">caller only</span> : <Replicas {...service} />}
    </a>
  )
}

function Label({ traffic }: { readonly traffic: Traffic }) {
  const { callsPerSecond, deniedPerSecond, failedPerSecond, successRate, failing } = traffic
  const allowed = callsPerSecond - deniedPerSecond
  return (
    <div class="map-label">
      {successRate === null ? null : <div>{formatShort(allowed)}/s</div>}
      {failedPerSecond === 0 ? null : (
        <div class={failing ? 'bad' : ''}>
          {failing ? <TriangleAlert /> : null} {formatShare(failedPerSecond, allowed)} failed
        </div>
      )}
      {deniedPerSecond === 0 ? null : (
        <div class="warning">
          <Ban /> {formatShort(deniedPerSecond)}/s denied
        </div>
      )}
    </div>
  )
}

function Legend() {
  return (
    <div class="map-legend hint" aria-hidden="true">
      {Object.entries(LEGEND).map(([state, title]) => (
        <span key={state}>
          <svg width={28} height={8}>
            <path class={`map-line map-${state}`} d="M0,4 H28" />
          </svg>{' '}
          {title}
        </span>
      ))}
    </div>
  )
}
