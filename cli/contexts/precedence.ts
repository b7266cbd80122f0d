import type { Terminal } from '#shared/registry/command.ts'

/**
 * Removes the variables that a flag overrules under another name. `--context` replaces the cluster of the environment together with its
 * credentials, and `--control` replaces its context.
 */
export function withoutOverruled(argv: readonly string[], env: Terminal['env']): Terminal['env'] {
  const has = (flag: string): boolean => argv.some((word) => word.split('=', 1)[0] === flag)
  const overruled = [
    ...(has('--context') ? ['CONTROL', 'TOKEN', 'TOKEN_FILE', 'CA'] : []),
    ...(has('--control') ? ['CONTEXT'] : []),
  ]
  return { ...env, ...Object.fromEntries(overruled.map((name) => [`RAFTWAY_${name}`, undefined])) }
}
