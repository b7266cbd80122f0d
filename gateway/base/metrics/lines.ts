import { apiOfRoute } from '#shared/definitions/route-name.ts'
import { DURATION_BUCKETS_MS } from './slots.ts'

type Labels = Readonly<Record<string, string>>

/** Builds lines of the Prometheus exposition format 0.0.4. All names get the same prefix. */
export class Lines {
  readonly #prefix: string
  readonly #lines: string[] = []

  constructor(prefix: string) {
    this.#prefix = prefix
  }

  /** Starts a metric family. Its values follow. */
  family(name: string, type: 'counter' | 'gauge' | 'histogram', help: string): void {
    const full = `${this.#prefix}${name}`
    this.#lines.push(`# HELP ${full} ${help}`, `# TYPE ${full} ${type}`)
  }

  value(name: string, labels: Labels, value: number): void {
    this.#add(name, labelText(labels), value)
  }

  /** Adds a family with one value and no labels. */
  single(name: string, type: 'counter' | 'gauge', help: string, value: number): void {
    this.family(name, type, help)
    this.value(name, {}, value)
  }

  /** Adds six counters by class of status, starting at `at`. The first one counts requests without a response. */
  classes(name: string, values: Float64Array, at: number, labels: Labels = {}): void {
    const common = beforeMore(labels)
    for (let digit = 1; digit <= 5; digit++) {
      this.#add(name, `${common}class="${digit}xx"`, values[at + digit] ?? 0)
    }
    this.#add(name, `${common}class="aborted"`, values[at] ?? 0)
  }

  /** Adds a histogram of milliseconds, converted to seconds. Its sum is at `at`, followed by its buckets. */
  histogram(name: string, values: Float64Array, at: number, labels: Labels = {}): void {
    const common = beforeMore(labels)
    let count = 0
    for (const [i, bound] of BOUNDS.entries()) {
      count += values[at + 1 + i] ?? 0
      this.#add(`${name}_bucket`, `${common}le="${bound}"`, count)
    }
    this.value(`${name}_sum`, labels, (values[at] ?? 0) / 1_000)
    this.value(`${name}_count`, labels, count)
  }

  text(): string {
    return `${this.#lines.join('\n')}\n`
  }

  #add(name: string, labels: string, value: number): void {
    this.#lines.push(`${this.#prefix}${name}${labels === '' ? '' : `{${labels}}`} ${value}`)
  }
}

/** Upper bounds of the buckets in seconds. */
const BOUNDS = [...DURATION_BUCKETS_MS.map((ms) => String(ms / 1_000)), '+Inf']

function labelText(labels: Labels): string {
  return Object.entries(labels)
    .map(([label, text]) => `${label}="${escaped(text)}"`)
    .join()
}

/** Formats the labels that many values share, once. With many routes, this is most of the work. */
function beforeMore(labels: Labels): string {
  const text = labelText(labels)
  return text === '' ? '' : `${text},`
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')
}

/** `petstore /pets` belongs to the API petstore. `other` and `none` belong to no API. */
export function routeLabels(route: string): { readonly api: string; readonly route: string } {
  return { api: apiOfRoute(route), route }
}
