// The skips that CI and the full run tolerate. Any other skip fails the run.
import { isRoot } from '../install/debian.ts'
import { obstacleOf } from '../install/installer.ts'
import { recipeOf, RECIPES } from '../install/profiles.ts'

/** The values of TEST_SKIPS. */
export type Policy = 'ci' | 'full'

/** Missing need → why every policy tolerates that. */
const ALWAYS: Readonly<Record<string, string>> = {
  'raft-traces': 'third-party data that is kept outside the repository',
  ...(isRoot() ? {} : { root: 'the tests do not run as root' }),
}

/** Missing need → why CI does not install it. */
const IN_CI: Readonly<Record<string, string>> = {
  'connect-conformance': 'takes too long to compile',
  'connect-grpc-server': 'takes too long to compile',
  'gateway-api-conformance': 'takes too long to compile',
  'grpc-interop-client': 'takes too long to compile',
  'grpc-interop-server': 'takes too long to compile',
  'grpc-web-clients': 'only the full run tests gRPC-Web in a browser',
  'kubernetes-node': 'takes too long to run',
  ...Object.fromEntries(RECIPES.map((name) => [name, 'only the full run tests the recipes'])),
  caddy: 'only the full run tests certificate authorities',
  etcd: 'takes too long to compile, and the same contract runs against Redis',
  'valkey-cluster': 'only the full run tests failovers',
  pebble: 'takes too long to compile',
  vault: 'only the full run tests secret stores',
  'oauth2-proxy': 'takes too long to compile',
  llama: 'downloads a language model',
  's3-versity': 'takes too long to compile, and the same tests run against s3',
  'otel-collector': 'takes too long to compile',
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
