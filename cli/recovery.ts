import type { RefoundResult, Survivor } from '#control-plane/node/recovery/offline.ts'
import type { Terminal } from '#shared/registry/command.ts'

/** The text that a user must type to confirm. */
export const CONFIRMATION = 'force new cluster'

/** Explains what will happen, and which data may be lost. */
export function explainRecovery(survivor: Survivor): string {
  const { identity, self, members, term, commitIndex, lastIndex, revision, definitions } = survivor
  const others = members.filter(({ id }) => id !== self.id).map(({ name }) => name)
  const unknown = lastIndex - commitIndex
  return `This makes a NEW cluster of one from what ${self.name || 'this node'} has on its disk.

  old cluster   ${identity.clusterId}, members ${members.map(({ name }) => name).join(', ')}
  this node     revision ${revision}, ${definitions} definitions, log up to index ${lastIndex} of term ${term}
  kept          everything in its log; ${unknown} of its entries were not known to be committed, and are
                kept because their writers may have been told that they are

What may be LOST: every write that was acknowledged and never reached this node. It was safe on a majority of the
old members, and if that majority can be brought back, it still is: then do not do this, start those nodes instead.
Of several survivors, recover the one with the highest log index, and only that one.

Afterwards ${others.length === 0 ? 'the old data directories of other members' : others.join(', ')} must never be started on old data as if they belonged here:
the new cluster has another id and refuses them. Empty their data directories and let them join this node.`
}

/** Asks the user to type a text. Returns whether it was typed. */
export async function isTyped(
  terminal: Pick<Terminal, 'log' | 'stdin'>,
  word: string,
): Promise<boolean> {
  terminal.log(`\nType "${word}" to continue:`)
  let text = ''
  for await (const piece of terminal.stdin) {
    text += piece.toString()
    if (text.includes('\n') || text.length > 1_000) break
  }
  return text.split('\n', 1).join().trim() === word
}

/** Describes what was done. */
export function describeRecovery(survivor: Survivor, refounded: RefoundResult): string {
  const { identity, self, appliedIndex, lastIndex, revision, members } = survivor
  const gone = members.filter(({ id }) => id !== self.id).map(({ name }) => name)
  return [
    `cluster ${identity.clusterId} became cluster ${refounded.clusterId}`,
    `log entries ${appliedIndex + 1} to ${lastIndex} were applied`,
    `revision ${revision} became ${refounded.revision}; older history is compacted`,
    `no longer members: ${gone.length === 0 ? 'nobody' : gone.join(', ')}`,
    'start the node as before, then let fresh nodes --join it',
  ]
    .map((line) => `${line}\n`)
    .join('')
}

/** Tells the operator what remains to be done after a restore or a recovery. `since` describes the age of the data. */
export function describeNextSteps({ abortedRollouts }: RefoundResult, since: string): string {
  const aborted = abortedRollouts.map(
    (id) => `rollout ${id} was aborted: start it again if you still need it\n`,
  )
  return `${aborted.join('')}All changes since ${since} are undone, including revocations.
Gateways that have later changes keep serving them. When they have connected, "raftway gateway confirm --all" lists the
differences, and can repeat the revocations of Consumers and their credentials.
Gateways do not know the following, so check it yourself:
  - Tokens and Revocations: revoke again what you had revoked or deleted, and replace the Tokens that were created later
  - removed members, forgotten gateways, and sign-outs from the console
  - the usage of quotas
  - Consumers and other definitions of groups that have no running gateway`
}
