// node deploy/bundle/manifest.js package|checkout: switches package.json between its two forms. In the package, `exports` points to the
// bundle, and there is `bin`: see deploy/prepare.ts. If `npm pack` is interrupted, the next `npm pack`, `npm start` or `npm test` switches back.
import { readFileSync, renameSync, writeFileSync } from 'node:fs'

const BIN = '  "bin": { "raftway": "bin/raftway.js" },\n'

// npm runs scripts in the folder of package.json.
const before = readFileSync('package.json', 'utf8')
const inCheckout = before
  .replace(BIN, '')
  .replaceAll(/\{ "types": "\.\/dist\/types\/(sdk\/[\w-]+)\.d\.ts".*?\}/g, '"./$1.ts"')
const inPackage = inCheckout
  .replace(/^(?= {2}"files":)/m, BIN)
  .replaceAll(
    /"\.\/(sdk\/[\w-]+)\.ts"/g,
    '{ "types": "./dist/types/$1.d.ts", "default": "./dist/raftway/$1.mjs" }',
  )
const after = process.argv[2] === 'package' ? inPackage : inCheckout
if (after !== before) {
  writeFileSync('package.json.new', after)
  renameSync('package.json.new', 'package.json')
}
