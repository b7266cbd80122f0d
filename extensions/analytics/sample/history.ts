import { mkdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { z } from 'zod'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { replaceFile } from '#shared/process/files.ts'
import { tryParseJson } from '#shared/text/json.ts'
import type { StoreClient } from '../store/store-client.ts'

const HOUR_MS = 3_600_000
const HOURS = 24
/** The pause after the newest hour, which is all that the first pages show. The demo's processes are starting meanwhile. */
const STARTUP_MS = 5_000

/**
 * `raftway dev --demo` leaves this file in the data directories of its own nodes. No option and no admin call adds sample history.
 * `hoursLeft`: the hours that this node has yet to add.
 */
const planSchema = z.object({ untilMs: z.int().min(0), hoursLeft: z.int().min(0).max(HOURS) })

/** When the sample history ends, and how much of it a node has yet to add. */
export type SamplePlan = z.infer<typeof planSchema>

/** Returns the plan in the data directory of a node. Null: the cluster has no sample history. */
export async function readSamplePlan(dataDir: string): Promise<SamplePlan | null> {
  const text = await readFile(planFile(dataDir), 'utf8').catch(() => '')
  return planSchema.safeParse(tryParseJson(text)).data ?? null
}

/** Has the first node of `raftway dev` add the history in the first run with the demo. All nodes learn when it ends, to label it. */
export async function planSampleHistory(dev: {
  readonly nodeDirs: readonly string[]
  readonly isDemo: boolean
}): Promise<void> {
  const plans = await Promise.all(dev.nodeDirs.map(readSamplePlan))
  const earlier = plans.find((plan) => plan !== null)
  if (earlier === undefined && !dev.isDemo) return
  const untilMs = earlier?.untilMs ?? Date.now()
  for (const [at, dataDir] of dev.nodeDirs.entries()) {
    if (plans[at] !== null) continue
    await mkdir(dirname(planFile(dataDir)), { recursive: true, mode: 0o700 })
    const hoursLeft = earlier === undefined && at === 0 ? HOURS : 0
    await replaceFile(planFile(dataDir), JSON.stringify({ untilMs, hoursLeft }))
  }
}

type SampleJob = {
  readonly dataDir: string
  readonly store: StoreClient
  readonly logger: Logger
  readonly signal: AbortSignal
}

/** Adds the remaining hours, the newest first. Never rejects: the next start continues, and the store counts a repeated hour once. */
export async function addSampleHistory(plan: SamplePlan, job: SampleJob): Promise<void> {
  const { untilMs } = plan
  const { dataDir, store, logger, signal } = job
  try {
    for (let left = plan.hoursLeft; left > 0; left--) {
      const toMs = untilMs - (HOURS - left) * HOUR_MS
      await store.call('addSample', { fromMs: toMs - HOUR_MS, toMs, untilMs })
      await replaceFile(planFile(dataDir), JSON.stringify({ untilMs, hoursLeft: left - 1 }))
      await pause(left === HOURS ? STARTUP_MS : 0, null, { signal })
    }
  } catch (error) {
    if (!signal.aborted)
      logger.warn({ reason: describeError(error) }, 'the sample history is incomplete')
  }
}

function planFile(dataDir: string): string {
  return join(dataDir, 'analytics', 'sample-history.json')
}
