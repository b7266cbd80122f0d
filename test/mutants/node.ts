import type { Mutant } from './mutant.ts'

const LOOP = 'test/control-plane/node/consensus-loop.test.ts'
const APPLIER = 'test/control-plane/node/applier.test.ts'
const WATCH = 'test/control-plane/api/watch/watch.test.ts'
const VERSIONS = 'test/control-plane/node/versions.test.ts'
const METERS = 'test/simulation/usage.test.ts'
const STATE = 'test/control-plane/state-machine/state.test.ts'
const TEAMS = 'test/control-plane/api/token-scope.test.ts'

/** Faults of the driver, the state machine, watches and gateways. */
export const NODE_MUTANTS: readonly Mutant[] = [
  {
    name: 'driver-answers-before-sync',
    fatal: 'votes and acknowledgements leave before what they promise is on disk',
    file: 'control-plane/node/consensus-loop.ts',
    text: `      await this.#store.persist({ entries, hardState })
`,
    replacement: `      for (const { responses } of batch)
        for (const response of responses) if (response.to !== this.#id) this.#route(response)
      await this.#store.persist({ entries, hardState })
`,
    suites: [LOOP],
  },
  {
    name: 'driver-counts-itself-before-sync',
    fatal: 'a leader commits with an entry that its own disk does not have',
    file: 'control-plane/node/consensus-loop.ts',
    text: `      await this.#store.persist({ entries, hardState })
`,
    replacement: `      for (const { responses } of batch)
        for (const response of responses) {
          if (response.type === 'app-resp' && response.to === this.#id) this.#route(response)
        }
      this.wake()
      await this.#store.persist({ entries, hardState })
`,
    suites: [LOOP],
  },
  {
    name: 'driver-does-not-sync-votes',
    fatal: 'a vote for a term that was entered before is not on disk when it is answered',
    file: 'control-plane/node/consensus-loop.ts',
    text: `this.#newest.vote !== this.#durable.vote`,
    replacement: `this.#newest.vote < 0`,
    suites: [LOOP],
  },
  {
    name: 'entries-behind-a-snapshot-not-written',
    fatal: 'a follower acknowledges entries that came with a snapshot, and does not have them',
    file: 'control-plane/node/consensus-loop.ts',
    text: `if (entries.length > 0) await this.#store.persist({ entries, hardState: newest })`,
    replacement: ``,
    suites: [LOOP],
  },
  {
    name: 'entry-after-a-snapshot-skipped',
    fatal: 'a node that took a snapshot misses a write that all others have',
    file: 'control-plane/node/applier.ts',
    text: `  reset(restored: RestoredState): void {
    this.#state = ReplicatedState.restore(restored, this.#window)
    this.#index = restored.appliedIndex`,
    replacement: `  reset(restored: RestoredState): void {
    this.#state = ReplicatedState.restore(restored, this.#window)
    this.#index = restored.appliedIndex + 1`,
    suites: [APPLIER],
  },
  {
    name: 'entry-applied-twice',
    fatal: 'after a snapshot a write counts twice on one node, and revisions differ',
    file: 'control-plane/node/applier.ts',
    text: `if (entry.index <= this.#index) continue`,
    replacement: `if (entry.index < 0) continue`,
    suites: [APPLIER],
  },
  {
    name: 'read-before-applied',
    fatal: 'a read that was confirmed is answered from an older state',
    file: 'control-plane/node/node.ts',
    text: `await this.#applied.wait(index, timeoutMs, \`log index \${index}\`)`,
    replacement: `await this.#applied.wait(Math.min(index, 0), timeoutMs, \`log index \${index}\`)`,
    suites: [LOOP],
  },
  {
    name: 'read-joins-a-running-round',
    fatal: 'a read rests on a round that began before it: a stale response',
    file: 'control-plane/node/reads.ts',
    text: `      this.#next.push(read)
      if (this.#round === null) this.#begin()`,
    replacement: `      if (this.#round !== null) this.#round.reads.push(read)
      else this.#next.push(read)
      if (this.#round === null) this.#begin()`,
    suites: ['test/control-plane/node/reads.test.ts'],
  },
  {
    name: 'log-taken-for-open-during-a-handover',
    fatal:
      'writes under way are told that nobody knows of them, and the next are checked against a state without them',
    file: 'control-plane/node/leadership.ts',
    text: `return this.#transfer !== null || this.#raw.isHandingOver`,
    replacement: `return this.#transfer !== null`,
    suites: [LOOP],
  },
  {
    name: 'write-planned-on-what-another-leader-left-behind',
    fatal: 'two Consumers get the same key, or an Api an Upstream that is gone',
    file: 'control-plane/node/proposals.ts',
    text: `    this.#assertWritable()
`,
    replacement: ``,
    suites: ['test/control-plane/node/proposals.test.ts'],
  },
  {
    name: 'void-plan-proposed',
    fatal: 'a large write is committed that was checked without a write of another leader',
    file: 'control-plane/node/proposals.ts',
    text: ` && proposer.epoch === epoch) return prepared`,
    replacement: ` && proposer.epoch >= epoch) return prepared`,
    suites: ['test/control-plane/node/large-writes.test.ts'],
  },
  {
    name: 'heartbeats-counted-in-turns',
    fatal: 'a leader loses its office after three slow turns of its event loop',
    file: 'control-plane/node/ticker.ts',
    text: `(isLate || isSlowed) &&`,
    replacement: `isSlowed &&`,
    suites: ['test/simulation/busy-leaders.test.ts'],
  },
  {
    name: 'everybody-watches-as-a-gateway',
    fatal:
      'whoever may watch is sent every secret in its sealed form, and is waited for like a gateway',
    file: 'shared/api/config.ts',
    text: `{ right: 'follow', gateway, group }`,
    replacement: `{ right: 'watch', group }`,
    suites: ['test/control-plane/api/access.test.ts'],
  },
  {
    name: 'session-with-any-key',
    fatal: 'a target that receives the cookie of the console is an admin',
    file: 'extensions/console/signed-session.ts',
    text: `!timingSafeEqual(given, wanted)`,
    replacement: `!timingSafeEqual(given.subarray(0, text.length), wanted.subarray(0, text.length))`,
    suites: ['extensions/console/test/session.test.ts'],
  },
  {
    name: 'a-gateway-acts-as-another',
    fatal: 'one gateway reports for another, and a writer is told that all serve',
    file: 'control-plane/access/gateway-names.ts',
    text: `name === gateway ? GRANTED`,
    replacement: `name !== '' ? GRANTED`,
    suites: ['test/control-plane/tls/gateway-certificates.test.ts'],
  },
  {
    name: 'hashes-are-shown-to-everybody',
    fatal: 'whoever may read tries out passwords with their hashes',
    file: 'control-plane/api/definitions/shown.ts',
    text: `seesHashes(api, request) ? null`,
    replacement: `seesHashes(api, request) || true ? null`,
    suites: ['test/control-plane/api/shown-credentials.test.ts'],
  },
  {
    name: 'refusal-from-an-uncommitted-write',
    fatal:
      'a guard is refused for a write that never happened, or by a leader that no longer leads',
    file: 'control-plane/node/proposals.ts',
    text: `  async #refuse(refusal: RaftwayError): Promise<never> {
    await this.#confirmResponse()`,
    replacement: `  async #refuse(refusal: RaftwayError): Promise<never> {
    await Promise.resolve()`,
    suites: ['test/control-plane/node/proposals.test.ts'],
  },
  {
    name: 'answer-before-applied-here',
    fatal: 'a client that reads through the node it wrote to does not see its own write',
    file: 'control-plane/api/write.ts',
    text: `if (!options.dryRun && content.status < 300) await catchUp(api, content)`,
    replacement: `if (options.dryRun && content.status < 0) await catchUp(api, content)`,
    suites: ['test/control-plane/api/cluster/forward.test.ts'],
  },
  {
    name: 'member-sought-where-the-log-has-it-only',
    fatal:
      'a node that joins while the leader has moved never answers it, and stays behind for good',
    file: 'control-plane/transport/tcp-transport.ts',
    text: `        this.#findAgain(id)
`,
    replacement: ``,
    suites: ['test/control-plane/transport/tcp-transport.test.ts'],
  },
  {
    name: 'entries-held-back-like-news',
    fatal:
      'what a leader sends waits, and is dropped when the next comes: nothing commits but by heartbeats',
    file: 'control-plane/transport/commit-notifier.ts',
    text: `message.entries.length > 0 || `,
    replacement: ``,
    suites: ['test/control-plane/transport/commit-notifier.test.ts'],
  },
  {
    name: 'two-consumers-with-one-key',
    fatal: 'whoever shows a key passes for somebody else',
    file: 'control-plane/admission/rule-list.ts',
    text: `findClashes(changes, (digest) => stored.ownerOf(digest), isHidden)`,
    replacement: `findClashes(changes, () => null)`,
    suites: ['test/control-plane/state-machine/credentials.test.ts'],
  },
  {
    name: 'forwarded-call-in-the-name-of-its-node',
    fatal: 'history and the audit log name a node where somebody wrote, who has all of its rights',
    file: 'control-plane/api/authenticator.ts',
    text: `if (vouched !== undefined) {`,
    replacement: `if (vouched !== undefined && need === 'open') {`,
    suites: ['test/control-plane/api/access.test.ts'],
  },
  {
    name: 'definition-of-another-team-taken-over',
    fatal: 'a team overwrites the definition of another',
    file: 'control-plane/admission/rules/token-rules.ts',
    text: `    if (isOfOthers(subject))
`,
    replacement: `    if (isOfOthers(subject) && subject.team === undefined)
`,
    suites: [TEAMS],
  },
  {
    name: 'everything-pruned-by-one-team',
    fatal: 'a team that applies its files deletes the definitions of all others',
    file: 'control-plane/admission/expand.ts',
    text: `|| !mayPrune(definition, scope)) continue`,
    replacement: `) continue`,
    suites: [TEAMS],
  },
  {
    name: 'others-shown-to-a-team',
    fatal: 'a team reads the definitions of all others',
    file: 'control-plane/api/definitions/shown.ts',
    text: `isOwned(definition.kind) && viewingTeamOf(definition) === team`,
    replacement: `isOwned(definition.kind)`,
    suites: [TEAMS],
  },
  {
    name: 'place-compared-as-text',
    fatal: 'a team that may serve /shop/ takes the requests to /shopping',
    file: 'shared/routing/teams/served-hosts.ts',
    text: `if (first.startsWith(\`\${prefix}/\`)) return true`,
    replacement: `if (first.startsWith(prefix)) return true`,
    suites: ['test/control-plane/base/served-paths.test.ts'],
  },
  {
    name: 'secret-of-another-team-named',
    fatal: 'a team has the Secret of another one sent to a server of its own',
    file: 'shared/routing/teams/violations.ts',
    text: `found === undefined || !isUsableBy(found, team)`,
    replacement: `found === undefined`,
    suites: ['test/nodes/teams.test.ts'],
  },
  {
    name: 'shared-secret-signs',
    fatal: 'a team signs with a Secret that it may only send',
    file: 'shared/routing/teams/violations.ts',
    text: `mustBeOwn: !isOnlySent(use)`,
    replacement: `mustBeOwn: false`,
    suites: ['test/nodes/teams.test.ts'],
  },
  {
    name: 'consumer-of-any-team-accepted',
    fatal: 'a team gives itself a role at the API of another',
    file: 'gateway/callers/consumers/team-consumers.ts',
    text: `consumer !== null && isAcceptedBy(consumer, this.#team, this.#all.acceptOf(this.#team))`,
    replacement: `consumer !== null`,
    suites: ['test/nodes/teams.test.ts'],
  },
  {
    name: 'end-of-sharing-ignored',
    fatal: 'gateways keep using what is no longer shared',
    file: 'shared/routing/groups/group-index.ts',
    text: `(changesTeams || refersTo(entry.stored, reowned))`,
    replacement: `changesTeams`,
    suites: ['test/nodes/sharing.test.ts'],
  },
  {
    name: 'sharing-rolled-back',
    fatal: 'a rollback gives a team access again',
    file: 'control-plane/admission/expand.ts',
    text: `{ ...each, sharedWith: now?.sharedWith }`,
    replacement: `each`,
    suites: ['test/nodes/sharing.test.ts'],
  },
  {
    name: 'idempotency-ignored',
    fatal: 'a retry after a lost connection happens twice',
    file: 'control-plane/state-machine/state.ts',
    text: `if (known !== null) return { result: known, change: null, records: [] }`,
    replacement: `if (known !== null && index < 0) return { result: known, change: null, records: [] }`,
    suites: [STATE],
  },
  {
    name: 'usage-counted-again',
    fatal:
      'a report whose response was lost counts twice, and a caller is refused what he has paid for',
    file: 'control-plane/state-machine/usage.ts',
    text: `if ((this.#sources.get(source)?.sequence ?? 0) >= sequence) continue`,
    replacement: `if ((this.#sources.get(source)?.sequence ?? 0) > sequence) continue`,
    suites: [METERS],
  },
  {
    name: 'usage-answered-before-it-is-committed',
    fatal: 'what a gateway has been told is counted is gone with the leader',
    file: 'control-plane/node/usage-service.ts',
    text: `    this.#proposed.set(id, batch)
`,
    replacement: `    batch.applied.resolve()
`,
    suites: [METERS],
  },
  {
    name: 'rights-from-before-a-snapshot',
    fatal: 'a node that was away lets in whoever has been shut out since',
    file: 'control-plane/api/authenticator.ts',
    text: `      plane.onReset(() => this.#onAccessChanged()),
`,
    replacement: ``,
    suites: ['test/control-plane/api/access.test.ts'],
  },
  {
    name: 'guard-ignored',
    fatal:
      'two people overwrite each other although both asked for the revision that they had seen',
    file: 'control-plane/state-machine/transaction.ts',
    text: `if (operation.ifRevision === null || operation.ifRevision === current) return null`,
    replacement: `if (operation.ifRevision !== 0 || operation.ifRevision === current) return null`,
    suites: [STATE, 'test/control-plane/admission/proposer.test.ts'],
  },
  {
    name: 'transaction-half-applied',
    fatal: 'a transaction that is refused leaves its first changes behind',
    file: 'control-plane/state-machine/state.ts',
    text: `if (!transaction.ok) return { result: transaction, change: null, records: [] }`,
    replacement: `if (!transaction.ok) {
      const [first] = command.operations
      const gone = { after: null, before: null }
      if (first?.op === 'delete') this.#definitions.apply({ ...first, ...gone }, null)
      return { result: transaction, change: null, records: [] }
    }`,
    suites: [STATE, 'test/control-plane/state-machine/state.property.test.ts'],
  },
  {
    name: 'text-of-a-definition-cut-short',
    fatal: 'followers hash and store a part of a definition',
    file: 'control-plane/state-machine/command.ts',
    text: `text.lastIndexOf(GUARD)`,
    replacement: `text.indexOf(GUARD)`,
    suites: ['test/control-plane/state-machine/command.test.ts'],
  },
  {
    name: 'later-entry-skipped',
    fatal: 'a node of an older release goes on without a write that all others have',
    file: 'control-plane/node/applier.ts',
    text: `if (entry.data.length === 0) return []`,
    replacement: `if (entry.data.length === 0 || entry.data[0] !== 1) return []`,
    suites: [VERSIONS],
  },
  {
    name: 'feature-used-before-everybody-knows-it',
    fatal: 'in the middle of an upgrade every member that is not upgraded yet stops',
    file: 'control-plane/node/proposals.ts',
    text: `if (command !== null) this.#gate().assertAdmitted(command)`,
    replacement: ``,
    suites: [VERSIONS],
  },
  {
    name: 'newcomer-forgotten-until-applied',
    fatal: 'a node that joins meets a command that it cannot read, and stops for good',
    file: 'control-plane/node/membership/membership-changes.ts',
    text: `if (address !== null) this.#newcomer = { request, address }`,
    replacement: ``,
    suites: [VERSIONS],
  },
  {
    name: 'feature-forgotten-until-applied',
    fatal: 'an older node is taken in behind a command that it cannot read, and stops for good',
    file: 'control-plane/node/proposals.ts',
    text: `this.#gate().markProposed(command)`,
    replacement: ``,
    suites: [VERSIONS],
  },
  {
    name: 'older-node-taken-in',
    fatal: 'a node joins that stops at the first entry it cannot read',
    file: 'control-plane/node/feature-gate.ts',
    text: `if (knownFeatureLevel(newcomer) >= used) return`,
    replacement: `if (knownFeatureLevel(newcomer) >= 0) return`,
    suites: ['test/control-plane/node/feature-gate.test.ts', VERSIONS],
  },
  {
    name: 'watch-resumes-one-late',
    fatal: 'a gateway that reconnects misses one change for good',
    file: 'control-plane/api/watch/watcher.ts',
    text: `if (from.type === 'after') this.#at = from.revision`,
    replacement: `if (from.type === 'after') this.#at = from.revision + 1`,
    suites: [WATCH],
  },
  {
    name: 'watch-loses-what-came-with-the-snapshot',
    fatal: 'a change that is applied while a snapshot is sent never reaches that watcher',
    file: 'control-plane/api/watch/watcher.ts',
    text: `      await this.#send(encodeLine({ type: 'snapshot-end', revision, hash }))
      this.#at = revision`,
    replacement: `      await this.#send(encodeLine({ type: 'snapshot-end', revision, hash }))
      this.#at = this.#source.state.revision`,
    suites: [WATCH],
  },
  {
    name: 'bookmark-ahead-of-its-events',
    fatal: 'a watcher that resumes from such a bookmark skips what it had not been given yet',
    file: 'control-plane/api/watch/watch-hub.ts',
    text: `for (const watcher of watchers) watcher.bookmark(line)`,
    replacement: `for (const watcher of this.#watchers) watcher.mark(line)`,
    suites: [WATCH],
  },
  {
    name: 'compaction-boundary-off-by-one',
    fatal: 'a watcher at the edge of what is kept gets a stream with a gap',
    file: 'control-plane/api/watch/recent-changes.ts',
    text: `if (revision < this.#floor.revision) return null
    return this.#entries.slice(`,
    replacement: `if (revision < this.#floor.revision - 1) return null
    return this.#entries.slice(`,
    suites: ['test/control-plane/api/watch/recent-changes.test.ts', WATCH],
  },
  {
    name: 'config-hash-ignored',
    fatal: 'a gateway serves a config that is not the cluster’s, and reports it as the cluster’s',
    file: 'gateway/config/config-replica.ts',
    text: `if (reached !== line.hash) {`,
    replacement: `if (reached === '') {`,
    suites: ['test/gateway/config/config-replica.test.ts'],
  },
  {
    name: 'group-keeps-what-left',
    fatal: 'a gateway keeps serving an API that has moved to another group',
    file: 'shared/routing/groups/group-index.ts',
    text: `for (const group of roots) this.#release(key, group)`,
    replacement: ``,
    suites: ['test/shared/routing/group-index.test.ts'],
  },
  {
    name: 'watchers-not-reset',
    fatal:
      'a node that took a snapshot goes on as if its watchers had seen what the snapshot skipped',
    file: 'control-plane/api/watch/watch-hub.ts',
    text: `this.#resetWatchers(null)`,
    replacement: ``,
    suites: [WATCH],
  },
]
