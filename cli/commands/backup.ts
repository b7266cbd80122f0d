import { CLUSTER } from '#shared/api/cluster.ts'
import { SILENT } from '#shared/base/logger.ts'
import { REVISION_BUMP } from '#shared/base/bounds.ts'
import { CONTROL_OPTION, withClient } from '../client/client-options.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { UsageError, offline } from '../command/failures.ts'
import { printJson, OUTPUT_OPTION, printable, printResult } from '../command/output.ts'
import { readHostPort } from '../start/option-values.ts'
import { nameOfHost, hostPortText } from '#shared/process/options.ts'
import type { Founder, BackupContents } from '#control-plane/node/recovery/offline.ts'
import { describeNextSteps } from '../recovery.ts'
import { renderTable } from '../render/table.ts'
import { checkPaths } from '../command/local-paths.ts'

const FILE = { describe: 'the backup', required: true } as const
/** Where an existing backup is read from. */
const SOURCE = { describe: 'the backup: a file, or s3://BUCKET/KEY', required: true } as const

const SAVE = defineCommand({
  usage: 'backup save <file>',
  summary: 'Save all data of the cluster in one verified file',
  examples: [
    ['raftway backup save raftway.backup', 'From the first node that responds'],
    [
      'raftway backup save raftway.backup --stale --control http://10.0.0.2:7400',
      'The local data of this node, even without a leader',
    ],
  ],
  positionals: { file: FILE },
  options: {
    stale: {
      type: 'boolean',
      default: false,
      describe: 'read from this node directly, even if its data is stale',
    },
    ...CONTROL_OPTION,
    ...OUTPUT_OPTION,
  },
  run: async (args, terminal) => {
    checkPaths([args.file])
    const { BackupCheck, saveBackup } = await import('#control-plane/node/recovery/offline.ts')
    const contents = await withClient(args, terminal, (client) =>
      offline(async () => {
        const query = { consistency: args.stale ? 'stale' : undefined } as const
        return terminal.progress.aside(
          () => `saving ${args.file}`,
          async () => {
            const pieces = await client.openStream(CLUSTER.getSnapshot, { query })
            return saveBackup(args.file, pieces, new BackupCheck())
          },
        )
      }),
    )
    const { header, bytes } = contents
    return printResult(
      args,
      terminal,
      { file: args.file, ...backupJson(contents) },
      `${args.file}: revision ${header.revision}, ${bytes} bytes, checked\n`,
    )
  },
})

const INSPECT = defineCommand({
  usage: 'backup inspect <file>',
  summary: 'Verify a backup and print what it contains',
  examples: [
    [
      'raftway backup inspect raftway.backup',
      'Exits with 8 and reports the location if it is damaged',
    ],
  ],
  positionals: { file: SOURCE },
  options: OUTPUT_OPTION,
  run: async (args, terminal) => {
    const { inspectBackup } = await import('#control-plane/node/recovery/offline.ts')
    const contents = await offline(() => inspectBackup(args.file))
    return printResult(args, terminal, backupJson(contents), renderBackup(contents))
  },
})

const RESTORE = defineCommand({
  usage: 'backup restore <file>',
  summary: 'Create the data directory of a new cluster from a backup; no node may be running on it',
  examples: [
    [
      'raftway backup restore raftway.backup',
      'A cluster of one: start the node, then let others --join it',
    ],
    [
      'raftway backup restore raftway.backup --data-dir ./n1 --name n1 --members n1=10.0.0.1:7401,n2=10.0.0.2:7401,n3=10.0.0.3:7401',
      'One of three founders; it prints the --cluster-id that the other two are restored with',
    ],
  ],
  positionals: { file: SOURCE },
  options: {
    'data-dir': {
      type: 'string',
      default: './raftway-data',
      describe: 'target directory; must not contain data',
    },
    name: { type: 'string', describe: 'name of the new node; default the host name' },
    'advertise-peer': {
      type: 'string',
      default: '127.0.0.1:7401',
      describe: 'HOST:PORT of its peer port, for a cluster of one',
    },
    'advertise-api': {
      type: 'string',
      default: '',
      describe:
        'URL of its API, for a cluster of one; default: announced by the node when it starts',
    },
    members: {
      type: 'string',
      default: '',
      describe: 'every founder as NAME=HOST:PORT, separated by commas',
    },
    'cluster-id': {
      type: 'string',
      describe: 'id of the new cluster, as printed by the first restore; default: a new one',
    },
    'revision-floor': {
      type: 'number',
      describe: `first revision of the new cluster; default ${REVISION_BUMP} above the backup`,
    },
    ...OUTPUT_OPTION,
  },
  run: async (args, terminal) => {
    const clusterIdGiven = args['cluster-id'] ?? null
    if (clusterIdGiven !== null && !/^[0-9a-f]{32}$/.test(clusterIdGiven)) {
      throw new UsageError('--cluster-id must be 32 hex digits, as a restore prints it')
    }
    const peer = hostPortText(readHostPort('--advertise-peer', args['advertise-peer']))
    const name = args.name ?? nameOfHost()
    const listed = readFounders(args.members)
    const founders = listed.length > 0 ? listed : [{ name, peer, api: args['advertise-api'] }]
    if (!founders.some((founder) => founder.name === name)) {
      throw new UsageError(`--members must include ${name}, the --name of this node`)
    }
    const { newClusterId, restore } = await import('#control-plane/node/recovery/offline.ts')
    const clusterId = clusterIdGiven ?? newClusterId()
    const { contents, refounded } = await offline(() =>
      restore({
        file: args.file,
        dataDir: args['data-dir'],
        name,
        founders,
        clusterId,
        revision: args['revision-floor'] ?? null,
        logger: SILENT,
      }),
    )
    const { revision, clusterId: from } = contents.header
    const others = founders.flatMap((founder) => (founder.name === name ? [] : [founder.name]))
    if (args.output === 'json') {
      printJson(terminal, { ...refounded, dataDir: args['data-dir'], from: backupJson(contents) })
    } else {
      terminal.out(`restored revision ${revision} of cluster ${from} into ${args['data-dir']}\n`)
      terminal.out(`new cluster ${refounded.clusterId}, beginning at ${refounded.revision}\n`)
    }
    terminal.log(describeNextSteps(refounded, contents.header.createdAt))
    if (others.length > 0 && clusterIdGiven === null) {
      const same = `the same file and members, and --cluster-id ${clusterId}`
      terminal.log(`restore ${others.join(', ')} too, with ${same}`)
    }
    return EXIT.ok
  },
})

/** `raftway backup …`: saves, inspects and restores backups. */
export const BACKUP_COMMANDS = [SAVE, INSPECT, RESTORE]

/**
 * Parses `--members`: `n1=10.0.0.1:7401,n2=…`. The API URL may follow each, as in
 * `n1=10.0.0.1:7401@http://10.0.0.1:7400`. Throws UsageError.
 */
export function readFounders(text: string): readonly Founder[] {
  const founders = text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map(readFounder)
  for (const part of ['name', 'peer'] as const) {
    if (new Set(founders.map((founder) => founder[part])).size < founders.length) {
      throw new UsageError(`--members lists a ${part} twice`)
    }
  }
  return founders
}

function readFounder(text: string): Founder {
  const parts = /^([a-z0-9][a-z0-9.-]{0,62})=([^@]+)(?:@(https?:\/\/[^@]+))?$/.exec(text)
  if (parts === null) {
    throw new UsageError(`--members must be NAME=HOST:PORT, separated by commas, not "${text}"`)
  }
  const [, name = '', peer = '', api] = parts
  return {
    name,
    peer: hostPortText(readHostPort('--members', peer)),
    // If it is missing, the node announces its own URL when it starts.
    api: api ?? '',
  }
}

/** Formats a backup's contents for humans. */
export function renderBackup(contents: BackupContents): string {
  const { header, bytes, definitions, history, members, idempotencyKeys } = contents
  const kinds = Object.entries(definitions).map(([kind, count]) => `${count} ${kind}`)
  const lines = [
    ['cluster', header.clusterId],
    ['revision', String(header.revision)],
    ['hash', header.hash],
    ['log index', `${header.index} (term ${header.term})`],
    ['taken', `${header.createdAt} from ${header.node}, raftway ${header.version}`],
    ['definitions', kinds.length === 0 ? 'none' : kinds.join(', ')],
    ['history', history === null ? 'none' : `revisions ${history.from} to ${history.to}`],
    ['idempotency keys', String(idempotencyKeys)],
    ['size', `${bytes} bytes, every checksum matches`],
  ]
  const text = lines.map(([name = '', value = '']) => `${name.padEnd(17)}${printable(value)}\n`)
  const rows = members.map(({ name, peer, api }) => [name, peer, api])
  return `${text.join('')}\n${renderTable(['MEMBER', 'PEER', 'API'], rows)}`
}

/** Formats a backup's contents for programs. */
export function backupJson({ header, ...rest }: BackupContents): Record<string, unknown> {
  return { ...header, ...rest }
}
