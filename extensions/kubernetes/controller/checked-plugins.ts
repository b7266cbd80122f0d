import { setTimeout as sleep } from 'node:timers/promises'
import { describeError } from '#shared/base/errors.ts'
import { listDocumentPaths } from '#shared/definitions/embedded/documents.ts'
import type { CheckResult } from '#shared/definitions/issues.ts'
import { parseGuarded } from '#shared/documents/guard/guard.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import type { RoutePlugins } from '../objects.ts'
import { rememberCheck, toApi } from '../translate/plugins.ts'

/** The pause after a check that has failed without a result. */
const RETRY_MS = 1_000

type Dependencies = {
  /** `select` should be called again. */
  readonly onChecked: () => void
  readonly onError: (reason: string) => void
  readonly signal: AbortSignal
}

/** A version of a RoutePlugins. `result` is null if it has no documents. */
type Checked = { readonly object: RoutePlugins; readonly result: CheckResult<unknown> | null }

/**
 * Compiles the documents of RoutePlugins before a translation sees them. That happens in another process, in turns by namespace.
 * Meanwhile the previous version of the object stays in use, so slow documents delay no other change.
 */
export class CheckedPlugins {
  readonly #dependencies: Dependencies
  readonly #checked = new Map<string, Checked>()
  /** By namespace, each of which has one check at a time. They never reject. */
  readonly #running = new Map<string, Promise<void>>()
  #isFirst = true

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies
  }

  /**
   * Returns the newest checked version of each object, and starts the checks that are due. The first call waits for all of them:
   * without its plugins, a route that is being served would fail. Rejects if the signal aborts meanwhile.
   */
  async select(objects: ReadonlyMap<string, RoutePlugins>): Promise<Map<string, RoutePlugins>> {
    this.#update(objects)
    while (this.#isFirst && this.#running.size > 0) {
      await Promise.race(this.#running.values())
      this.#dependencies.signal.throwIfAborted()
      this.#update(objects)
    }
    this.#isFirst = false
    return new Map(Array.from(this.#checked, ([key, { object }]) => [key, object]))
  }

  #update(objects: ReadonlyMap<string, RoutePlugins>): void {
    for (const key of this.#checked.keys()) if (!objects.has(key)) this.#checked.delete(key)
    for (const [key, object] of objects) {
      const known = this.#checked.get(key)
      if (known?.object === object) continue
      if (listDocumentPaths(object.spec).length === 0) this.#accept(key, { object, result: null })
      // Only its status or its metadata have changed.
      else if (known !== undefined && sameJson(known.object.spec, object.spec))
        this.#accept(key, { object, result: known.result })
      else this.#check(key, object)
    }
  }

  #check(key: string, object: RoutePlugins): void {
    const { namespace: tenant = '' } = object.metadata
    if (this.#running.has(tenant)) return
    const check = async (): Promise<void> => {
      try {
        const result = await parseGuarded(toApi(object), '', { tenant, bytes: 0 })
        this.#accept(key, { object, result })
      } catch (error) {
        this.#dependencies.onError(describeError(error))
        await sleep(RETRY_MS)
      }
      this.#running.delete(tenant)
      this.#dependencies.onChecked()
    }
    this.#running.set(tenant, check())
  }

  #accept(key: string, checked: Checked): void {
    if (checked.result !== null) rememberCheck(checked.object, checked.result)
    this.#checked.set(key, checked)
  }
}
