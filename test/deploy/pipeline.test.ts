// Goal: `raftway` accepts every command line of the example pipeline.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { describeGroups, loadCommands } from '#cli/parse/command-tree.ts'
import { parseArguments } from '#cli/parse/parser.ts'

type Job = { readonly steps: readonly { readonly run?: string }[] }

test('the example pipeline validates, compares and applies with valid options', async () => {
  const path = join(import.meta.dirname, '../../deploy/pipeline/github-actions.yaml')
  const { jobs } = parse(await readFile(path, 'utf8')) as { jobs: Record<string, Job> }
  const lines = Object.values(jobs)
    .flatMap(({ steps }) => steps)
    .flatMap(({ run = '' }) => /^raftway ([^>]+)/.exec(run)?.[1] ?? [])
    .map((line) => line.trim().split(' '))
  expect(lines.map(([command]) => command)).toEqual(['validate', 'diff', 'apply', 'apply'])
  const commands = await loadCommands(undefined)
  const tree = { commands, groups: describeGroups(commands), version: '' }
  for (const argv of lines)
    expect(await parseArguments({ argv, env: {} }, tree)).toMatchObject({ type: 'run' })
})
