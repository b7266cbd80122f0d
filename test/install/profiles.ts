// What `npm run test:install` installs.
import { SERVERS } from '../servers/list.ts'
import { PACKAGES } from './debian.ts'
import type { Recipe } from './recipe.ts'
import { TOOLS } from './tools.ts'

const CI = [
  // From Debian.
  ['buildah', 'chromium', 'curl', 'git', 'haproxy', 'ip', 'libfaketime', 'mmdebstrap', 'mount'],
  ['nginx', 'nsenter', 'openssl', 'pkill', 'promtool', 'rpmbuild', 'script', 'unshare', 'wrk'],
  // Tools.
  ['actionlint', 'docker-compose', 'h2spec', 'helm', 'kubernetes-validate', 'mcp-go'],
  [
    'old-node',
    'old-redis',
    'openapi-python-client',
    'python-sdks',
    'redis-server',
    'valkey-server',
  ],
  // Servers.
  ['clickhouse', 'kafka', 'kubernetes', 'opensearch', 'postgres', 's3', 'smtp', 'syslog'],
].flat()

/** The programs of docs/guides/recipes.md. */
export const RECIPES = ['docker-registry', 'jupyter-server', 'rclone', 'skopeo', 'web-packages']

/** Profile → what it installs. A name that only `full` has needs an entry in test/skips/allowed.ts. */
export const PROFILES: Readonly<Record<string, readonly string[]>> = {
  ci: CI,
  full: [
    ...CI,
    'caddy',
    'connect-conformance',
    'etcd',
    'gateway-api-conformance',
    'grpc-interop',
    'grpc-web-clients',
    'kubernetes-node',
    'llama',
    'oauth2-proxy',
    'otel-collector',
    'pebble',
    's3-versity',
    'valkey-cluster',
    'vault',
    ...RECIPES,
  ],
}

/** Returns the recipe of a server, a tool, a program of a tool, or a program from Debian. Null if the name is unknown. */
export function recipeOf(name: string): Recipe | null {
  return (
    SERVERS.find((server) => server.name === name) ??
    TOOLS.find((tool) => tool.name === name || Object.hasOwn(tool.programs, name)) ??
    (Object.hasOwn(PACKAGES, name) ? { name, version: 'system', system: [name] } : null)
  )
}
