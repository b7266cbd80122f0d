// What `npm run test:install` installs.
import { SERVERS } from '../servers/list.ts'
import { PACKAGES } from './debian.ts'
import type { Recipe } from './recipe.ts'
import { TOOLS } from './tools.ts'

const CI = [
  // From Debian.
  ['chromium', 'curl', 'git', 'haproxy', 'ip', 'libfaketime', 'mount', 'nginx', 'nsenter'],
  ['openssl', 'pkill', 'promtool', 'script', 'unshare', 'wrk'],
  // Tools.
  ['actionlint', 'docker-compose', 'h2spec', 'helm', 'kubernetes-validate'],
  ['redis-server', 'valkey-server'],
  // Servers.
  ['clickhouse', 'postgres', 's3', 'smtp', 'syslog'],
].flat()

/** The programs of docs/guides/recipes.md. */
const RECIPES = ['docker-registry', 'jupyter-server', 'rclone', 'skopeo', 'web-packages']

/** Profile → what it installs. */
export const PROFILES: Readonly<Record<string, readonly string[]>> = {
  ci: CI,
  full: [
    ...CI,
    'agent-frameworks',
    'apt-ftparchive',
    'authlib',
    'buildah',
    'bun',
    'caddy',
    'coding-agents',
    'connect-conformance',
    'consul',
    'createrepo_c',
    'dnf',
    'etcd',
    'gateway-api-conformance',
    'go-clients',
    'gpg',
    'grpc-gateway',
    'grpc-interop',
    'grpc-web-clients',
    'google-gax',
    'opentelemetry-proto',
    'kafka',
    'kubernetes',
    'kubernetes-node',
    'llama',
    'mcp-go',
    'minio-go',
    'mmdebstrap',
    'modsecurity',
    'modsecurity-crs',
    'oauth2-proxy',
    'old-node',
    'old-redis',
    'fastapi',
    'openapi-python-client',
    'openid-client',
    'opensearch',
    'opentofu',
    'otel-collector',
    'pebble',
    'python-clients',
    'python-sdks',
    'python-servers',
    'rpmbuild',
    's3-versity',
    'spring-security',
    'ssh-keygen',
    'traefik',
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
