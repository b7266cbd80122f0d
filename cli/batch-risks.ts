import { createHash } from 'node:crypto'
import { CONFIG } from '#shared/api/config.ts'
import { confirmedMessage, readRisks } from '#shared/definitions/risks.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { Comparable } from '#shared/definitions/comparable.ts'
import { secretPathsOf, type Definition } from '#shared/definitions/kinds.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { findMassDeletions } from '#shared/routing/mass-deletion.ts'
import type { WrittenOperation } from './batches.ts'
import type { ControlClient } from './client/control-client.ts'
import { ApiProblem } from './command/failures.ts'
import { askToConfirm, type ConfirmArguments } from './confirmation.ts'

/**
 * Gets one confirmation for several transactions, before the first is written. The leader sees one at a time, so deletions are counted
 * here. Dry runs find the other risks. Returns the arguments for the writes, or throws like `askToConfirm`.
 */
export async function confirmBatches<
  Args extends ConfirmArguments & { readonly message: string | undefined },
>(
  { client, terminal }: { readonly client: ControlClient; readonly terminal: Terminal },
  batches: readonly (readonly WrittenOperation[])[],
  standing: readonly Comparable[],
  args: Args,
): Promise<Args> {
  // The stored and the written definitions have been validated.
  const stored = standing as readonly Definition[]
  const byKey = new Map(stored.map((value) => [definitionKey(value.kind, value.name), { value }]))
  const digest = createHash('sha256')
  const changes = batches.flat().map(({ op, ...written }) => {
    const value = written as Definition
    const { kind, name } = value
    const before = byKey.get(definitionKey(kind, name)) ?? null
    const content = secretPathsOf(kind).length === 0 ? value : [kind, name]
    digest.update(JSON.stringify([op, before?.value.createdRevision, content]))
    return { kind, before, after: op === 'put' ? { value } : null }
  })
  const list = (kind: string) =>
    stored.filter((each) => each.kind === kind).map((each) => [each, 1] as const)
  const risks = [...runToEnd(findMassDeletions(changes, { list }))]
  for (const operations of batches) {
    try {
      await client.call(CONFIG.transact, { query: { dryRun: true }, body: { operations } })
    } catch (error) {
      if (!(error instanceof ApiProblem)) throw error
      // It may refer to what an earlier transaction creates. The write reports any other mistake.
      const report = readRisks(error.document)
      risks.push(...(report?.risks.filter(({ code }) => code !== 'MASS_DELETION') ?? []))
      digest.update(report?.confirm ?? '')
    }
  }
  const settledRisks = ['MASS_DELETION', ...risks.map(({ code }) => code)]
  if (risks.length === 0) return { ...args, settledRisks }
  const report = { risks, confirm: digest.digest('hex').slice(0, 16) }
  if (args.confirm !== report.confirm) await askToConfirm(terminal, args, report)
  return { ...args, settledRisks, message: confirmedMessage(args.message ?? null, report) }
}
