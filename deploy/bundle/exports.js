// node deploy/bundle/exports.js package|checkout: switches `exports` of package.json between the sources and the files of the package.
// If `npm pack` is interrupted, the next `npm pack`, `npm start` or `npm test` switches back.
import { readFileSync, renameSync, writeFileSync } from 'node:fs'

// npm runs scripts in the folder of package.json.
const before = readFileSync('package.json', 'utf8')
const inCheckout = before.replaceAll(
  /\{ "types": "\.\/dist\/types\/(sdk\/[\w-]+)\.d\.ts".*?\}/g,
  '"./$1.ts"',
)
const inPackage = inCheckout.replaceAll(
  /"\.\/(sdk\/[\w-]+)\.ts"/g,
  '{ "types": "./dist/types/$1.d.ts", "default": "./dist/raftway/$1.mjs" }',
)
const after = process.argv[2] === 'package' ? inPackage : inCheckout
if (after !== before) {
  writeFileSync('package.json.new', after)
  renameSync('package.json.new', 'package.json')
}
