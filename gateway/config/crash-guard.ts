import { hash } from 'node:crypto'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import {
  configKey,
  kindOfText,
  nameOfText,
  revisionOf,
  type DefinitionName,
} from '../base/definition-text.ts'
import { closeApi, listChangedChecks } from './fallback.ts'

/** How long after a change crashes are attributed to it, and how long its APIs then stay closed. */
const SUSPECT_MS = 600_000
const FAULTS_TO_CLOSE = 3
/** If no fault follows for this long, the right APIs were closed. */
const QUIET_MS = 60_000
const SUSPECTS_MAX = 100

/** A recent change to APIs or Defaults. Times are in milliseconds since 1970. */
type Suspect = {
  readonly revision: number
  readonly atMs: number
  /** The definitions that it wrote: see `#versionOf`. */
  readonly versions: Readonly<Record<string, true>>
  /** The text of the Defaults that it replaced, if they have the same checks. */
  readonly previousDefaults: string | undefined
  closedAtMs: number | null
}

/** What a `CrashGuard` must remember across restarts. */
export type CrashHistory = {
  /** The source of the config, and its last revision that wrote an API or Defaults. */
  seen: { readonly clusterId: string | null; readonly revision: number } | null
  /** Oldest first. */
  suspects: Suspect[]
  /** The last faults since APIs were closed or reopened. */
  faultsAtMs: number[]
}

type WrittenTexts = {
  readonly clusterId: string | null
  readonly revision: number
  readonly puts: readonly string[]
  /** The first config of this process, in which not everything is new. */
  readonly isFirst: boolean
  readonly previousDefaults?: string | undefined
}

/**
 * Closes the APIs that changed last when workers keep crashing or hanging. If the faults continue, it reopens them, and tries the change
 * before. Only APIs and Defaults are suspects, so no credential, Certificate or deleted definition ever returns. Pure.
 */
export class CrashGuard {
  history: CrashHistory = { seen: null, suspects: [], faultsAtMs: [] }
  readonly #hasRevisions: boolean
  /** The served definitions that are replaced, by key. */
  readonly #closed = new Map<string, QuarantinedDefinition>()

  /** `hasRevisions`: each definition has the revision that wrote it, as those of nodes do. */
  constructor({ hasRevisions }: { readonly hasRevisions: boolean }) {
    this.#hasRevisions = hasRevisions
  }

  get quarantined(): Iterable<QuarantinedDefinition> {
    return this.#closed.values()
  }

  /** Whether `serve` may replace a text. */
  get isActive(): boolean {
    return this.history.suspects.some(({ closedAtMs }) => closedAtMs !== null)
  }

  /** Records a step of the config. A gateway without a history suspects only its newest revision. */
  noteChange(
    { clusterId, revision, puts, isFirst, previousDefaults }: WrittenTexts,
    atMs: number,
  ): void {
    if (isFirst && !this.#hasRevisions) return
    const { history } = this
    const seen = history.seen?.clusterId === clusterId ? history.seen.revision : null
    if (seen === null) history.suspects = []
    const texts = puts.filter(canBeSuspect)
    const written = Map.groupBy(texts, (text) => (this.#hasRevisions ? revisionOf(text) : revision))
    const recent = [...written]
      .filter(([each]) => !this.#hasRevisions || each > (seen ?? 0))
      .sort(([a], [b]) => a - b)
      .slice(seen === null ? -1 : -SUSPECTS_MAX)
    for (const [each, own] of recent) {
      const defaults = own.find((text) => kindOfText(text) === 'Defaults')
      const mayGoBack = defaults && previousDefaults && haveSameChecks(previousDefaults, defaults)
      history.suspects.push({
        revision: each,
        atMs,
        versions: Object.fromEntries(own.map((text) => [this.#versionOf(text), true] as const)),
        previousDefaults: mayGoBack ? previousDefaults : undefined,
        closedAtMs: null,
      })
    }
    history.seen = { clusterId, revision: recent.at(-1)?.[0] ?? seen ?? 0 }
    history.suspects = history.suspects.filter(
      ({ closedAtMs }, at, all) => closedAtMs !== null || at >= all.length - SUSPECTS_MAX,
    )
  }

  /** Records a crash or a hang of a worker. `texts` is the config. Returns whether to call `review`. */
  noteFault(texts: readonly string[], workerStartedAtMs: number, nowMs: number): boolean {
    const { history } = this
    const versions = texts
      .filter(canBeSuspect)
      .map((text) => [text, this.#versionOf(text)] as const)
    const inUse = history.suspects.filter((each) => versions.some((one) => replaces(each, ...one)))
    const closed = inUse.findLast(({ closedAtMs }) => closedAtMs !== null)
    const closedAtMs = closed?.closedAtMs ?? 0
    // That worker has run the closed APIs, whose timers may still fire.
    if (workerStartedAtMs < closedAtMs) return false
    history.faultsAtMs = [...history.faultsAtMs, nowMs].slice(-FAULTS_TO_CLOSE)
    const firstAtMs = history.faultsAtMs.at(-FAULTS_TO_CLOSE)
    if (firstAtMs === undefined) return false
    const mayBeCause = (each: Suspect): boolean =>
      each.closedAtMs === null && each.atMs <= firstAtMs && nowMs - each.atMs <= SUSPECT_MS
    let next = inUse.findLast(mayBeCause)
    const isNewCause = next && next.atMs > closedAtMs && firstAtMs - closedAtMs > QUIET_MS
    if (closed !== undefined && !isNewCause) {
      closed.closedAtMs = null
      next = inUse.slice(0, inUse.indexOf(closed)).findLast(mayBeCause)
    }
    if (next === undefined && closed === undefined) return false
    if (next !== undefined) next.closedAtMs = nowMs
    history.faultsAtMs = []
    return true
  }

  /** Forgets old changes, and reopens APIs, which are then suspects like a new change. Returns whether to call `review`. */
  expire(nowMs: number): boolean {
    // The clock may have been set back.
    const isOld = (each: Suspect) => Math.abs(nowMs - (each.closedAtMs ?? each.atMs)) > SUSPECT_MS
    const { suspects } = this.history
    this.history.suspects = suspects.flatMap((each) => {
      if (!isOld(each)) return each
      return each.closedAtMs === null ? [] : { ...each, atMs: nowMs, closedAtMs: null }
    })
    return suspects.some((each) => isOld(each) && each.closedAtMs !== null)
  }

  /** Returns those of `texts` that are replaced, or must be. Pass them to `step`. */
  review(texts: readonly string[]): readonly string[] {
    return texts.filter((text) => {
      const name = nameOfText(text)
      return this.#findClosed(text) !== undefined || (name && this.#closed.has(configKey(name)))
    })
  }

  /** Returns the puts of a step as workers get them, and updates `quarantined`. */
  step(puts: readonly string[], deletes: readonly DefinitionName[]): readonly string[] {
    if (!this.isActive && this.#closed.size === 0) return puts
    for (const name of deletes) this.#closed.delete(configKey(name))
    for (const text of puts) {
      const [name, suspect] = [nameOfText(text), this.#findClosed(text)]
      if (name === null) continue
      if (suspect === undefined) this.#closed.delete(configKey(name))
      else this.#closed.set(configKey(name), { ...name, reason: describeClosing(name, suspect) })
    }
    return puts.map((text) => this.serve(text))
  }

  /** Returns a definition as workers get it. */
  serve(text: string): string {
    const suspect = this.#findClosed(text)
    if (suspect === undefined) return text
    if (kindOfText(text) === 'Api') return JSON.stringify(closeApi(JSON.parse(text)))
    return suspect.previousDefaults ?? text
  }

  #findClosed(text: string): Suspect | undefined {
    return this.history.suspects.find(
      (each) => each.closedAtMs !== null && replaces(each, text, this.#versionOf(text)),
    )
  }

  #versionOf(text: string): string {
    return this.#hasRevisions ? String(revisionOf(text)) : hash('sha256', text).slice(0, 16)
  }
}

function canBeSuspect(text: string): boolean {
  const kind = kindOfText(text)
  return kind === 'Api' || kind === 'Defaults'
}

function replaces({ versions, previousDefaults }: Suspect, text: string, version: string): boolean {
  if (!(version in versions)) return false
  return previousDefaults === undefined ? kindOfText(text) === 'Api' : canBeSuspect(text)
}

function haveSameChecks(last: string, next: string): boolean {
  return listChangedChecks(JSON.parse(last).spec, JSON.parse(next).spec).length === 0
}

function describeClosing({ kind }: DefinitionName, { revision }: Suspect): string {
  const effect = kind === 'Api' ? 'it is closed' : 'the previous version is used'
  return `workers crashed or hung repeatedly after revision ${revision}, so ${effect} for ${SUSPECT_MS / 60_000} minutes; see the gateway's log, and revert or correct that revision`
}
