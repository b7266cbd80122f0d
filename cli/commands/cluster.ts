import { CLUSTER } from '#shared/api/cluster.ts'
import { GATEWAYS } from '#shared/api/gateways.ts'
import { CONTROL_OPTION, withClient, callOnce } from '../client/client-options.ts'
import { fetchClusterWithLeader, inspectCluster } from '../cluster/inspect.ts'
import { renderMembers, renderStatus } from '../cluster/render-status.ts'
import { defineCommand } from '#shared/registry/command.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { CommandFailure, UsageError } from '../command/failures.ts'
import { readHostPort } from '../start/option-values.ts'
import { printJson, OUTPUT_OPTION, printResult } from '../command/output.ts'
import { colours } from '../command/colour.ts'

const OPTIONS = { ...CONTROL_OPTION, ...OUTPUT_OPTION } as const

const STATUS = defineCommand({
  usage: 'cluster status',
  summary: 'Show the leader, lagging members and members that are down',
  examples: [
    ['raftway cluster status', 'At a glance'],
    [
      'raftway cluster status -o json --control http://10.0.0.1:7400,http://10.0.0.2:7400',
      'As JSON, from any node that responds',
    ],
  ],
  positionals: {},
  options: OPTIONS,
  run: async (args, terminal) => {
    const inspected = await withClient(args, terminal, async (client) => {
      const cluster = await fetchClusterWithLeader(client)
      const gateways = await client.call(GATEWAYS.listGateways).catch(() => null)
      return inspectCluster(client, cluster, gateways)
    })
    const { cluster, members, gateways } = inspected
    if (args.output === 'json') printJson(terminal, { ...cluster, members, gateways })
    else terminal.out(renderStatus(inspected, colours(terminal)))
    return cluster.leader === null ? EXIT.unavailable : EXIT.ok
  },
})

const MEMBERS = defineCommand({
  usage: 'cluster members',
  summary: 'List the members and their addresses',
  examples: [['raftway cluster members', 'Names, roles and addresses']],
  positionals: {},
  options: OPTIONS,
  run: async (args, terminal) => {
    const { members } = await callOnce(args, terminal, CLUSTER.getCluster)
    return printResult(args, terminal, { members }, renderMembers(members))
  },
})

const LEADER = defineCommand({
  usage: 'cluster leader',
  summary: 'Print the leader; exit 6 if there is none',
  examples: [['raftway cluster leader', 'Name and API URL of the leader']],
  positionals: {},
  options: OPTIONS,
  run: async (args, terminal) => {
    const { leader, members, term } = await callOnce(args, terminal, CLUSTER.getCluster)
    if (leader === null)
      throw new CommandFailure(EXIT.unavailable, 'NO_LEADER: the cluster has no leader')
    const api = members.find(({ name }) => name === leader)?.api ?? null
    return printResult(args, terminal, { leader, api, term }, `${leader} ${api ?? ''}\n`)
  },
})

const ADD = defineCommand({
  usage: 'cluster add <peer>',
  summary: 'Add a running node as a learner; it is promoted once it has caught up',
  examples: [['raftway cluster add 10.0.0.4:7401', 'By the peer address of the new node']],
  positionals: { peer: { describe: 'HOST:PORT of its peer port', required: true } },
  options: OPTIONS,
  run: async (args, terminal) => {
    readHostPort('PEER', args.peer)
    const response = await callOnce(args, terminal, CLUSTER.addMember, {
      body: { peer: args.peer },
      waitingFor: `${args.peer} to join`,
    })
    return printResult(args, terminal, response, `${response.member.name} added\n`)
  },
})

const REMOVE = defineCommand({
  usage: 'cluster remove <name>',
  summary: 'Remove a member permanently',
  examples: [
    [
      'raftway cluster remove n3',
      'It leaves the quorum immediately; then stop it, and keep or delete its data',
    ],
  ],
  positionals: { name: { describe: 'the member', required: true } },
  options: OPTIONS,
  run: async (args, terminal) => {
    const response = await callOnce(args, terminal, CLUSTER.removeMember, {
      params: { name: args.name },
    })
    return printResult(args, terminal, response, `${args.name} removed\n`)
  },
})

const PROMOTE = defineCommand({
  usage: 'cluster promote <name>',
  summary: 'Promote a learner to voter now',
  examples: [
    [
      'raftway cluster promote n4',
      'Needed only for a node with --learner: the others are promoted automatically',
    ],
  ],
  positionals: { name: { describe: 'the learner', required: true } },
  options: OPTIONS,
  run: async (args, terminal) => {
    const response = await callOnce(args, terminal, CLUSTER.promoteMember, {
      params: { name: args.name },
    })
    return printResult(args, terminal, response, `${args.name} promoted\n`)
  },
})

const TRANSFER = defineCommand({
  usage: 'cluster transfer-leader [name]',
  summary: 'Transfer leadership without interrupting writes',
  examples: [
    ['raftway cluster transfer-leader', 'To the most up-to-date voter'],
    ['raftway cluster transfer-leader n2', 'To a specific voter'],
  ],
  positionals: {
    name: { describe: 'the next leader; default: the most up-to-date voter' },
  },
  options: OPTIONS,
  run: async (args, terminal) => {
    if (args.name === '') throw new UsageError('specify a voter, or omit the name')
    const response = await callOnce(args, terminal, CLUSTER.transferLeadership, {
      body: { name: args.name },
      waitingFor: `${args.name ?? 'another voter'} to lead`,
    })
    return printResult(args, terminal, response, `${response.leader} leads\n`)
  },
})

/** `raftway cluster …`: shows and changes the control plane. */
export const CLUSTER_COMMANDS = [STATUS, MEMBERS, LEADER, ADD, REMOVE, PROMOTE, TRANSFER]
