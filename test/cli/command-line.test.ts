// @module-tag slow
import { describe, expect, test } from 'vitest'
import { describeGroups, loadCommands, type CommandTree } from '#cli/parse/command-tree.ts'
import { completeWords } from '#cli/parse/complete.ts'
import { UsageError } from '#cli/command/failures.ts'
import { parseArguments } from '#cli/parse/parser.ts'
import { writableKinds } from '#cli/parse/kind-argument.ts'
import { raftway } from './terminal.ts'

const commands = await loadCommands(undefined)
const tree: CommandTree = { commands, groups: describeGroups(commands), version: '9.9.9' }

async function parse(
  line: string,
  env: Readonly<Record<string, string>> = {},
): Promise<Readonly<Record<string, unknown>>> {
  const asked = await parseArguments({ argv: line.split(' '), env }, tree)
  if (asked.type !== 'run') throw new Error(`printed: ${asked.text}`)
  return { command: asked.command.path, ...asked.args }
}

describe('help', () => {
  test.for(commands.map(({ path }) => path))(
    'for "%s" has an example and every option',
    async (path) => {
      const { exit, out, said } = await raftway([...path.split(' '), '--help-all'])
      expect(exit).toBe(0)
      expect(said).toBe('')
      const command = commands.find((one) => one.path === path)
      expect(out).toContain('Examples:')
      for (const [line] of command?.examples ?? []) expect(out).toContain(`\n  ${line}\n`)
      for (const name of Object.keys(command?.options ?? {})) expect(out).toContain(`--${name}`)
      for (const name of Object.keys(command?.positionals ?? {})) expect(out).toContain(name)
    },
  )

  test.for(Object.keys(tree.groups))(
    'for the group "%s" lists its commands and an example',
    async (group) => {
      const { exit, out } = await raftway([group, '--help'])
      expect(exit).toBe(0)
      expect(out).toContain('Examples:')
      const inGroup = commands.filter(({ path }) => path.startsWith(`${group} `))
      for (const { path } of inGroup) expect(out).toContain(`raftway ${path}`)
    },
  )

  test('for the whole program lists every command', async () => {
    const { exit, out } = await raftway(['--help'])
    expect(exit).toBe(0)
    const words = [...out.matchAll(/^ {2}(\w+) {2}/gm)].map((found) => found[1])
    expect(new Set(words)).toEqual(new Set(commands.map(({ path }) => path.split(' ')[0])))
    const cluster = commands
      .filter(({ path }) => path.startsWith('cluster '))
      .map(({ usage }) => usage)
    expect(cluster.sort()).toEqual([
      'cluster add <peer>',
      'cluster leader',
      'cluster members',
      'cluster promote <name>',
      'cluster remove <name>',
      'cluster rotate certificate <name>',
      'cluster rotate issuer <api>',
      'cluster rotate mesh-root',
      'cluster rotate seal-key',
      'cluster status',
      'cluster transfer-leader [name]',
    ])
  })

  test('groups the commands, and the options of nodes and gateways', async () => {
    const { out } = await raftway(['--help'])
    expect(out).toMatch(/^Definitions:\n {2}apply /m)
    expect(out).toMatch(/^Other:\n {2}version .*\n {2}completion /m)
    for (const command of commands) {
      const listed = Object.values(command.sections ?? {}).flat()
      expect(Object.keys(command.options)).toEqual(expect.arrayContaining(listed))
    }
    expect((await raftway(['gateway', 'start', '--help'])).out).toMatch(/^Listeners:\n +--http /m)
  })

  test('works with -h too, and --version prints only the version', async () => {
    expect((await raftway(['apply', '-h'])).out).toContain('--prune')
    expect((await raftway(['--version'])).out).toMatch(/^\d+\.\d+\.\d+\n$/)
  })
})

describe('wrong command lines', () => {
  test.for([
    ['aply', 'unknown command "aply", did you mean "apply"?'],
    ['cluster stat', 'unknown command "stat"'],
    ['cluster satus', 'unknown command "satus", did you mean "cluster status"?'],
    ['apply --dry-rnu', 'unknown option --dry-rnu, did you mean "--dry-run"?'],
    ['apply --fle=x', 'unknown option --fle, did you mean "--file"?'],
    ['get all --zzzzzz', 'unknown option --zzzzzz'],
    ['get apis a b', 'unexpected argument "b"'],
    ['get', 'an argument is missing: raftway get <kind> [name]'],
    ['get apsi', 'unknown kind "apsi", did you mean "api"?'],
    [
      'get unicorns',
      `unknown kind "unicorns", expected one of ${writableKinds().join(', ')}, all, gateways, targets, services\n`,
    ],
    ['cluster', 'specify a subcommand of "cluster": status, members, leader, add, remove, promote'],
    ['apply -m one -m two -f x', '--message is given more than once'],
    ['history --limit many', '--limit must be a whole number'],
    ['gateway start --access-log-sample 1.5', '--access-log-sample must be 0 to 1'],
    ['gateway start --access-log-sample few', '--access-log-sample must be 0 to 1'],
    ['get apis -o xml', '--output must be one of table, wide, name, yaml, json, not "xml"'],
    ['get apis/petstore cart', 'unexpected argument "cart" after apis/petstore'],
    [
      'apply petstore.yaml',
      'unexpected argument "petstore.yaml": specify a file with -f petstore.yaml',
    ],
    ['apply -f x --dry-run=perhaps', '--dry-run must be true or false, not "perhaps"'],
    ['aply -f x --prune', 'unknown command "aply", did you mean "apply"?'],
    [
      'get apis --token rwt_abc',
      '--token contains a truncated or altered token: copy the whole token',
    ],
    [
      'get apis --ca package.json',
      '--ca package.json contains no certificate: expected a PEM file',
    ],
    ['status', 'unknown command "status", did you mean "rollout status" or "cluster status"?'],
    ['start', 'unknown command "start", did you mean "server start" or "gateway start"?'],
    ['schema api rutes.path', 'spec.rutes is not a field; did you mean "routes"?'],
    ['backup inspect /no/such', '/no/such: no such file or directory'],
    ['gateway start --http 8080', '--http: must be HOST:PORT, :PORT or off, such as :8080: 8080'],
    [
      'gateway start --control a,b --definitions x',
      '--definitions: is for a gateway without a control plane',
    ],
    ['apply', 'specify a file with -f PATH, or -f - for standard input'],
    ['apply -f /no/such/file.yaml', 'cannot read /no/such/file.yaml: no such file or directory\n'],
    ['apply -f', '-f needs a value'],
    ['server start --api 7400', '--api must be HOST:PORT'],
    [
      'server start --join a:1,b:1,c:1,d:1 --expect 2',
      '--expect: must be more than half of the 4 addresses of --join: two clusters could form by accident; expect 3 or more',
    ],
    [
      'server start --analytics on --analytics-countries /no/such',
      '--analytics-countries: cannot read /no/such: no such file or directory',
    ],
    [
      'server start --analytics on --analytics-size 1MiB',
      '--analytics-size: must be at least 16MiB',
    ],
    [
      'server start --analytics clickhouse://ada:secret@host/a/b',
      '--analytics: must be on, off or clickhouse://[USER',
    ],
    [
      'server start --analytics clickhouse://host --analytics-engine Log',
      '--analytics-engine: must be MergeTree, ',
    ],
    ['server start --analytics on --analytics-keep 5m', '--analytics-keep: must be at least 1h'],
    ['gateway start --label x', '--label must be KEY=VALUE, not "x"'],
    ['explain /pets GET', '"/pets" is not a method; the order is METHOD URL'],
    ['explain GET pets', '"pets" is neither an http URL nor a path'],
    ['revert --to latest', '"latest" is not a revision: expected a whole number'],
    ['diff', 'specify either files with -f or revisions, not both'],
    ['dev --nodes 99', '--nodes must be 1 to 7'],
    ['get apis --control ftp://x', '--control must be http://HOST:PORT, not "ftp://x"'],
    ['completion fish', 'there is no completion for "fish"'],
  ] as const)('%s: exit 2 and a reason', async ([line, reason]) => {
    const { exit, out, said } = await raftway(line.split(' '))
    expect(said).toContain(reason)
    expect(said).toMatch(/See: raftway .*--help/)
    expect(exit).toBe(2)
    expect(out).toBe('')
  })

  test('help and schemas accept the syntax of other CLIs', async () => {
    expect((await raftway(['help', 'cluster', 'status'])).out).toContain('raftway cluster status')
    expect((await raftway(['-v'])).out).toMatch(/^\d+\.\d+\.\d+\n$/)
    const whole = await raftway(['schema', 'api', 'spec.routes'])
    expect(await raftway(['schema', 'api.spec.routes'])).toEqual(whole)
  })

  test('a missing command is refused with a pointer to the help', async () => {
    const { exit, said } = await raftway([])
    expect(exit).toBe(2)
    expect(said).toContain('raftway --help')
  })
})

describe('options', () => {
  test('that are boolean accept either word, and never read no as yes', async () => {
    for (const [word, isDry] of [
      ['yes', true],
      ['1', true],
      ['TRUE', true],
      ['no', false],
      ['0', false],
    ] as const) {
      expect(await parse(`apply -f x --dry-run=${word}`)).toMatchObject({ 'dry-run': isDry })
      const env = { RAFTWAY_DRY_RUN: word }
      expect(await parse('apply -f x', env)).toMatchObject({ 'dry-run': isDry })
    }
  })

  test('of type share accept fractions', async () => {
    for (const separator of [' ', '=']) {
      const args = await parse(`gateway start --access-log-sample${separator}0.25`)
      expect(args).toMatchObject({ 'access-log-sample': 0.25 })
    }
  })

  test('can come from the environment, and the command line wins', async () => {
    const env = {
      RAFTWAY_CONTROL: 'http://a:1',
      RAFTWAY_IF_REVISION: '123',
      RAFTWAY_WAIT: 'true',
      RAFTWAY_FILE: 'one.yaml,two.yaml',
      RAFTWAY_MESSAGE: '',
      RAFTWAY_UNRELATED: 'x',
    }
    expect(await parse('apply --control http://b:2', env)).toEqual({
      command: 'apply',
      control: 'http://b:2',
      'if-revision': 123,
      timeout: '30s',
      wait: true,
      file: ['one.yaml', 'two.yaml'],
      output: 'text',
    })
  })

  test('from the environment are validated like others', async () => {
    await expect(parse('apply', { RAFTWAY_IF_REVISION: 'soon' })).rejects.toThrow(UsageError)
    await expect(parse('apply', { RAFTWAY_OUTPUT: 'xml' })).rejects.toThrow(UsageError)
  })

  test('may repeat if they are lists, in any form', async () => {
    expect((await parse('apply -f a -f - --file=b --file c'))['file']).toEqual(['a', '-', 'b', 'c'])
  })

  test('keep values that look like numbers, options or dashes', async () => {
    expect((await parse('apply -f 12 -m -x'))['message']).toBe('-x')
    expect((await parse('apply -f 12 -m 007'))['message']).toBe('007')
    expect((await parse('get api 007'))['name']).toBe('007')
  })

  test('of server start have the documented defaults', async () => {
    expect(await parse('server start')).toEqual({
      command: 'server start',
      'data-dir': './raftway-data',
      api: '127.0.0.1:7400',
      peer: '127.0.0.1:7401',
      'cert-lifetime': '30d',
      tick: '20ms',
      heartbeat: '60ms',
      election: '300ms',
      'group-size-max': '32MiB',
      'heal-corrupt': 'on',
      'disk-reserve': '64MiB',
      'scrub-rate': '2MiB',
      'remove-dead-min': 3,
      'forget-gateways-after': '1h',
      'leaderless-grace': '24h',
      analytics: 'off',
      'analytics-addresses': 'full',
      'analytics-engine': 'MergeTree',
      'analytics-keep': '30d',
      'analytics-size': '10GiB',
      'analytics-writers': 'nodes',
      'mesh-certificate-lifetime': '7d',
      'mesh-domain': 'raftway.internal',
      'log-level': 'info',
    })
    const given = await parse(
      'server start --name n1 --join a:1,b:2 --expect 3 --advertise-api http://h:1',
    )
    expect(given).toMatchObject({
      name: 'n1',
      join: 'a:1,b:2',
      expect: 3,
      'advertise-api': 'http://h:1',
    })
  })

  test('of gateway start have the documented defaults', async () => {
    expect(await parse('gateway start --label zone=a --label rack=7')).toMatchObject({
      http: '0.0.0.0:8080',
      status: '127.0.0.1:8081',
      label: ['zone=a', 'rack=7'],
      drain: '30s',
      'client-head': '30s',
      'client-body-rate': 128,
      'client-connections': 32_768,
      'client-target-bytes': 8_192,
    })
  })

  test('have the same type in every command', () => {
    const kinds = new Map<string, string>()
    for (const { options, path } of commands) {
      for (const [name, { type }] of Object.entries(options)) {
        const takesValue = type === 'boolean' ? 'no' : 'yes'
        expect(kinds.get(name) ?? takesValue, `${path} --${name}`).toBe(takesValue)
        kinds.set(name, takesValue)
      }
    }
  })
})

describe('completion', () => {
  const complete = (line: string): Promise<readonly string[]> =>
    completeWords(line.split(' '), commands)

  test.for([
    ['clu', ['cluster']],
    ['cluster s', ['cluster status'.split(' ')[1]]],
    ['apply --dr', ['--dry-run']],
    [
      'get ',
      [
        ...writableKinds().map((kind) => kind.toLowerCase()),
        'all',
        'gateways',
        'targets',
        'services',
      ],
    ],
    ['get api --control 127.0.0.1:1 ', []],
    ['gateway f', ['forget']],
    ['get apis', ['apis']],
    ['apply -o ', ['text', 'json']],
    ['apply -f ', []],
    ['dev --ports a', ['auto']],
  ] as const)('of "%s"', async ([line, expected]) => {
    expect(await complete(line)).toEqual(expected)
  })

  test('is requested by the scripts that the command prints', async () => {
    const bash = await raftway(['completion', 'bash'])
    expect(bash.out).toContain('complete -o bashdefault')
    expect((await raftway(['completion'], { env: { SHELL: '/bin/zsh' } })).out).toContain('compdef')
    const { exit, out } = await raftway(['--get-completions', 'cluster', 't'])
    expect({ exit, out }).toEqual({ exit: 0, out: 'transfer-leader\n' })
  })
})
