import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { ChartProps, Mark } from './chart-canvas.ts'
import { formatCounted, formatTime } from './format.ts'

/** Closer marks share a marker. */
const MARKER_PX = 26

/** A strip of changes under the time axis of a chart. Each marker lists its changes on hover or focus. */
export function Marks({ marks, range }: Required<Pick<ChartProps, 'marks' | 'range'>>) {
  const strip = useRef<HTMLUListElement>(null)
  const [widthPx, setWidthPx] = useState(1)
  useLayoutEffect(() => {
    const observer = new ResizeObserver(() => setWidthPx(strip.current?.clientWidth ?? 1))
    if (strip.current !== null) observer.observe(strip.current)
    return () => observer.disconnect()
  }, [])
  const markers: { readonly share: number; readonly marks: Mark[] }[] = []
  for (const mark of marks.toSorted((a, b) => b.time - a.time)) {
    const share = Math.max(0, Math.min(1, (mark.time - range.from) / (range.to - range.from)))
    const last = markers.at(-1)
    if (last !== undefined && (last.share - share) * widthPx < MARKER_PX) last.marks.push(mark)
    else markers.push({ share, marks: [mark] })
  }
  return (
    <div class="chart-marks">
      <span aria-hidden="true">Changes</span>
      <ul ref={strip} aria-label="Changes">
        {markers.toReversed().map(({ share, marks: own }) => (
          <li key={own[0]?.href} style={{ '--at': `${100 * share}%` }}>
            <button type="button" aria-label={formatCounted(own.length, 'change')}>
              {own.length}
            </button>
            <div class="chart-tooltip">
              {own.map(({ time, title, href }) => (
                <a key={href} href={href}>
                  {title}
                  <span class="muted">{formatTime(time * 1_000)}</span>
                </a>
              ))}
            </div>
          </li>
        ))}
      </ul>
    </div>
  )
}
