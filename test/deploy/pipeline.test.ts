// Goal: `raftway` accepts every command line of the example pipeline.
// @module-tag slow
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { buildRepositoryFiles } from '#cli/init/repository-files.ts'
import { describeGroups, loadCommands } from '#cli/parse/command-tree.ts'
import { parseArguments } from '#cli/parse/parser.ts'

type Job = { readonly steps: readonly { readonly run?: string }[] }

test.each([
  [
    'the example',
    await readFile(join(import.meta.dirname, '../../deploy/pipeline/github-actions.yaml'), 'utf8'),
    ['validate'],
  ],
  [
    'raftway init',
    buildRepositoryFiles()['.github/workflows/raftway.yaml'] ?? '',
    ['test', 'test'],
  ],
])(
  'the pipeline of %s checks, compares and applies with valid options',
  async (_name, text, checks) => {
    const { jobs } = parse(text) as { jobs: Record<string, Job> }
    const lines = Object.values(jobs)
      .flatMap(({ steps }) => steps)
      .flatMap(({ run = '' }) => /^raftway ([^>]+)/.exec(run)?.[1] ?? [])
      .map((line) => line.trim().split(' '))
    expect(lines.map(([command]) => command)).toEqual([...checks, 'diff', 'apply', 'apply'])
    const commands = await loadCommands(undefined)
    const tree = { commands, groups: describeGroups(commands), version: '' }
    for (const argv of lines)
      expect(await parseArguments({ argv, env: {} }, tree)).toMatchObject({ type: 'run' })
  },
)
