// The skips that CI and the full run tolerate. Any other skip fails the run.
import { isRoot } from '../install/debian.ts'
import { obstacleOf } from '../install/installer.ts'
import { recipeOf } from '../install/profiles.ts'

/** The values of TEST_SKIPS. */
export type Policy = 'ci' | 'full'

/** Missing need → why every policy tolerates that. */
const ALWAYS: Readonly<Record<string, string>> = {
  'raft-traces': 'third-party data that is kept outside the repository',
  ...(isRoot() ? {} : { root: 'the tests do not run as root' }),
}

/** Missing need → why CI does not install it. */
const IN_CI: Readonly<Record<string, string>> = {
  etcd: 'takes too long to compile, and the same contract runs against Redis',
  'valkey-cluster': 'only the full run tests failovers',
  's3-versity': 'takes too long to compile, and the same tests run against s3',
}

/** Returns why a policy allows skipping the tests that need `name`, or null if it does not. */
export function excuseFor(name: string, policy: Policy): string | null {
  const always = ALWAYS[name]
  if (always !== undefined) return always
  if (policy === 'ci') return IN_CI[name] ?? null
  if (name === 'root') return 'this root may not mount or create namespaces'
  const recipe = recipeOf(name)
  return recipe === null ? null : obstacleOf(recipe)
}
