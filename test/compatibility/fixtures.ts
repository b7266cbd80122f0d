// The frozen files of each feature level, in `level-N/`, and the installation that they were taken from.
import { globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { deriveSealKey } from '#shared/definitions/secrets/seal.ts'
import { SILENT } from '#shared/base/logger.ts'
import { OWN_RELEASE } from '#shared/base/features.ts'

/** The highest level that a release has had. Its files must never change. Raise it with each release that adds a level. */
export const RELEASED_LEVEL: number = 0

/** From 1 to the level of this build. */
export const LEVELS = Array.from({ length: OWN_RELEASE.featureLevel }, (_, at) => at + 1)

export const SEAL_KEYS = [deriveSealKey(Buffer.alloc(32, 'fixture'))]
export const API_KEY = 'the-key-of-the-fixture-0123456789'

/** What the fixtures contain. A request for `/hello` with API_KEY uses all of it. */
export const DEFINITIONS = [
  { kind: 'Secret', name: 'greeting', spec: { value: 'hello from a Secret' } },
  { kind: 'Upstream', name: 'pets', spec: { targets: [{ url: 'http://127.0.0.1:9' }] } },
  { kind: 'Defaults', name: 'default', spec: { plugins: { 'key-auth': {} } } },
  {
    kind: 'Api',
    name: 'shop',
    spec: {
      routes: [
        { path: '/hello', plugins: { reply: { status: 200, body: 'hello' } } },
        { path: '/pets' },
      ],
      upstream: 'pets',
      plugins: { headers: { request: { set: { 'X-Greeting': '{{secret.greeting}}' } } } },
    },
  },
  {
    kind: 'Plan',
    name: 'free',
    spec: {
      access: [{ api: 'shop' }],
      quotas: [{ name: 'monthly', limit: 1_000, period: 'month' }],
    },
  },
  {
    kind: 'Consumer',
    name: 'ada',
    spec: { plans: ['free'], credentials: { keys: [{ name: 'main', hash: hashApiKey(API_KEY) }] } },
  },
]

export function fixturePath(
  level: number,
  file: 'formats.json' | 'node.json.gz' | 'gateway.json.gz' | 'cluster.backup',
): string {
  return join(import.meta.dirname, `level-${level}`, file)
}

export function startFixtureGateway(dataDir: string, control: string): Promise<RunningGateway> {
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  return startGateway(
    { name: 'gw', workers: 1, drainMs: 0, dataDir, controlUrls: [control], ...ports },
    SILENT,
  )
}

/** Writes the files of a folder into one archive. LevelDB's own log and lock are left out. */
export function packFolder(folder: string, archive: string): void {
  const files = globSync('**', { cwd: folder })
    .filter(
      (file) => statSync(join(folder, file)).isFile() && !/(^|\/)(LOG(\.old)?|LOCK)$/.test(file),
    )
    .map((file) => [file, readFileSync(join(folder, file), 'base64')])
  writeFileSync(archive, gzipSync(JSON.stringify(Object.fromEntries(files))))
}

export function unpackFolder(archive: string, folder: string): void {
  const files = JSON.parse(gunzipSync(readFileSync(archive)).toString()) as Record<string, string>
  for (const [file, bytes] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, file)), { recursive: true, mode: 0o700 })
    writeFileSync(join(folder, file), bytes, { encoding: 'base64', mode: 0o600 })
  }
}
