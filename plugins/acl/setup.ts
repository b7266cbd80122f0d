import { errorReply, withReason, type Check, type Setup } from 'raftway/plugin'
import type { AclOptions, AclRule } from './options.ts'
import type plugin from './plugin.ts'

const NOT_FOR_IT = errorReply('ACCESS_DENIED.labels')
const DENIED = withReason(NOT_FOR_IT, 'a label of the Consumer matches `deny` of acl')
const NOT_ALLOWED = withReason(NOT_FOR_IT, 'no label of the Consumer matches `allow` of acl')

type Labels = Readonly<Record<string, string>>

const NO_LABELS: Labels = {}

export const setup: Setup<typeof plugin> = (options) => ({
  request: acl(options),
})

/** Allows or refuses clients by the labels of their Consumer. A client without a Consumer has no labels. */
function acl({ allow, deny = [] }: AclOptions): Check {
  const allowed = allow === undefined ? null : allow.map(compileFit)
  const denied = deny.map(compileFit)
  return ({ identity }) => {
    const labels = identity?.consumer?.labels ?? NO_LABELS
    if (fitsAny(denied, labels)) return DENIED
    return allowed === null || fitsAny(allowed, labels) ? undefined : NOT_ALLOWED
  }
}

type Fit = (labels: Labels) => boolean

function compileFit({ label, values }: AclRule): Fit {
  const wanted = values === undefined ? null : new Set(values)
  return (labels) => {
    if (!Object.hasOwn(labels, label)) return false
    return wanted === null || wanted.has(labels[label] ?? '')
  }
}

function fitsAny(fits: readonly Fit[], labels: Labels): boolean {
  for (const fit of fits) if (fit(labels)) return true
  return false
}
