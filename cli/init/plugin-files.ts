import { existsSync } from 'node:fs'
import { join, resolve, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../dev/words.ts'

/** Spelled out in the templates, it would look like an import of this file to test/tidy.test.ts. */
const PACKAGE = 'raftway'

const NPMRC = `# The dependency "raftway" is a link to your copy of Raftway, which npm must not copy or rebuild.
install-links=false
ignore-scripts=true
`

const TSCONFIG = {
  compilerOptions: {
    strict: true,
    noEmit: true,
    module: 'nodenext',
    target: 'esnext',
    allowImportingTsExtensions: true,
    erasableSyntaxOnly: true,
    verbatimModuleSyntax: true,
    skipLibCheck: true,
    types: ['node'],
  },
}

/** Returns the files of a new plugin, by their paths in its folder. `name` must be a valid name of a plugin. */
export function buildPluginFiles(name: string): Readonly<Record<string, string>> {
  const root = findRunningCopy()
  // The entries of a package register the built-in plugins themselves.
  const preload = existsSync(join(root, 'bin/modules.ts'))
    ? ` --import ./node_modules/${PACKAGE}/bin/modules.ts`
    : ''
  // A test compares these versions with our own package.json.
  const manifest = {
    name: `raftway-plugin-${name}`,
    private: true,
    type: 'module',
    scripts: { test: `${findNode()}${preload} --test "**/*.test.ts"`, check: 'tsc' },
    devDependencies: {
      '@types/node': '26.6.6',
      raftway: `file:${root}`,
      typescript: '7.0.2',
      zod: '4.6.7',
    },
  }
  return {
    'plugin.ts': formatPlugin(name),
    'plugin.test.ts': formatTest(name),
    'package.json': `${JSON.stringify(manifest, null, 2)}\n`,
    'tsconfig.json': `${JSON.stringify(TSCONFIG, null, 2)}\n`,
    'README.md': formatReadme(name),
    '.gitignore': 'node_modules/\n',
    '.npmrc': NPMRC,
  }
}

/** A checkout and the Debian and RPM packages contain their own Node. That of the machine may be too old to run TypeScript. */
function findNode(): string {
  const path = relative(fileURLToPath(packageRoot()), process.execPath)
  return path.startsWith('..') ? 'node' : join('node_modules', PACKAGE, path)
}

/** The folder to link to, because the package is not in a registry. Debian and RPM packages run a copy that an upgrade deletes. */
function findRunningCopy(): string {
  return resolve(fileURLToPath(packageRoot())).replace(/^(\/usr\/lib\/raftway)-versions\/.*/, '$1')
}

/** Error codes are unique across plugins, so each one begins with the name of its plugin. */
function formatErrorCode(name: string): string {
  return `${name.toUpperCase().replaceAll('-', '_')}_HEADER_MISSING`
}

function formatPlugin(name: string): string {
  const code = formatErrorCode(name)
  return `import { definePlugin } from '${PACKAGE}/plugin'
import { headerNameSchema } from '${PACKAGE}/schemas'
import { z } from 'zod'

export default definePlugin({
  name: '${name}', // the name of the folder
  summary: 'Rejects requests that lack a header.',
  options: z.strictObject({ header: headerNameSchema.describe('The required header.') }),
  errors: { ${code}: { status: 400, message: 'a required header is missing' } },
  // Runs when the options change. The phases that it returns run for each request.
  setup: ({ header }, { refuse }) => ({
    request({ request }) {
      if (request.headers.has(header)) return undefined
      return refuse('${code}', \`the header \${header} is missing\`)
    },
  }),
})
`
}

function formatTest(name: string): string {
  return `import assert from 'node:assert/strict'
import { test } from 'node:test'
import { testPlugin } from '${PACKAGE}/testing'
import plugin from './plugin.ts'

test('a request with the header reaches the target', async () => {
  await using gateway = await testPlugin(plugin, { header: 'X-Tenant' })
  const response = await gateway.fetch('/', { headers: { 'X-Tenant': 'acme' } })
  assert.equal(response.status, 200)
  assert.equal(gateway.target.requests[0]?.headers['x-tenant'], 'acme')
})

test('a request without the header is rejected', async () => {
  await using gateway = await testPlugin(plugin, { header: 'X-Tenant' })
  const response = await gateway.fetch('/')
  assert.equal(response.status, 400)
  assert.equal(gateway.records()[0]?.code, '${formatErrorCode(name)}')
  assert.equal(gateway.target.requests.length, 0)
})
`
}

function formatReadme(name: string): string {
  return `# ${name}

A Raftway plugin that rejects requests that lack a header. It needs no build step. Its tests need Node 24.12 or newer, and use that of Raftway if it has its own.

\`\`\`sh
npm install
npm test        # runs plugin.test.ts in the pipeline of a real gateway
npm run check   # checks the types
\`\`\`

\`package.json\` links to the copy of Raftway that created this folder. On another machine, correct that path first.

Add it to an API, a route or Defaults:

\`\`\`yaml
plugins:
  ${name}: { header: X-Tenant }
\`\`\`

Start every node and gateway with \`--plugins DIR\`, where DIR is the folder that contains this one. Commands that read definitions,
such as \`raftway apply\`, need the same option.

\`raftway dev --plugins DIR\` runs a local cluster that reloads the plugin when you save it.

The guides are custom-plugins.md and testing-plugins.md in node_modules/raftway/docs/guides.
`
}
