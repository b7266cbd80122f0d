// Which files the folder `definitions` must have, and their texts. They are identical on all nodes.
import { lazy } from '#shared/base/lazy.ts'
import type { DefinitionChange } from '#shared/definitions/changes.ts'
import { type Kind, kindNames } from '#shared/definitions/kinds.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'
import { readableJson } from '#shared/text/canonical-json.ts'
import type { StoredDefinition } from '../base/stored-definition.ts'
import type { SnapshotView } from '../ports.ts'
import {
  buildBundles,
  bundleName,
  bundleText,
  readBundle,
  readTexts,
} from './definition-bundles.ts'

/** Changes that are sorted between two turns of the event loop. They take a few milliseconds. */
export const CHANGES_A_TURN = 2_048
/** Contains the revision that the files show. */
export const REVISION_FILE = 'REVISION'
export const README_FILE = 'README.md'
/** One for each kind. */
export const kindFolders = lazy((): readonly string[] => kindNames().map(folderName))

const README = `# The definitions of this cluster

This Raftway node writes the definitions that it has applied to this folder. REVISION is the revision that the files show.

**Do not edit these files.** Changes have no effect on the cluster. The node restores a file that was edited or deleted, and deletes one
that was added.

To change a definition, send it to any node:

    raftway edit api NAME
    raftway apply -f FILE
    raftway delete api NAME

You may copy a file from here, edit the copy, and apply it. Names that begin with a dot, such as .git, are left alone.
`

/** Returns the text of a file when it is written. Null: there is no such file. */
type FileText = () => string | null | Promise<string | null>

/** Files by their path in the folder, such as `api/petstore.json`. */
export type Files = Map<string, FileText>

/** All files except REVISION. The definitions of the `shared` kinds share files. */
export async function listAllFiles(
  views: ReadonlyMap<Kind, SnapshotView>,
  shared: readonly Kind[],
): Promise<Files> {
  const files: Files = new Map([[README_FILE, () => README]])
  for (const [kind, view] of views) {
    if (shared.includes(kind)) {
      for (const bundle of await buildBundles(view))
        files.set(`${folderName(kind)}/${bundle.file}`, () => bundleText(readTexts(view, bundle)))
      continue
    }
    for (let place = 0; place < view.count; place++)
      files.set(ownPath(kind, view.nameAt(place)), () => readableJson(view.at(place)))
  }
  return files
}

/** The files of changed definitions. Expects only the latest change of each. `read` returns the current text of a file. */
export async function listChangedFiles(
  changes: Iterable<DefinitionChange<StoredDefinition>>,
  shared: readonly Kind[],
  read: (path: string) => Promise<string | null>,
): Promise<Files> {
  const files: Files = new Map()
  const bundles = new Map<string, Map<string, string | null>>()
  let count = 0
  for (const change of changes) {
    if (++count % CHANGES_A_TURN === 0) await yieldToEventLoop()
    const definition = change.op === 'put' ? change.definition : null
    const { kind, name } = change.op === 'put' ? change.definition : change
    if (!shared.includes(kind)) {
      files.set(ownPath(kind, name), () => definition && readableJson(definition.value))
      continue
    }
    const path = `${folderName(kind)}/${bundleName(name)}`
    const texts = bundles.get(path) ?? new Map<string, string | null>()
    bundles.set(path, texts.set(name, definition && definition.text))
  }
  for (const [path, texts] of bundles)
    files.set(path, async () => changeBundle(await read(path), texts))
  return files
}

function changeBundle(
  before: string | null,
  changes: ReadonlyMap<string, string | null>,
): string | null {
  const texts = readBundle(before)
  for (const [name, text] of changes) {
    if (text === null) texts.delete(name)
    else texts.set(name, text)
  }
  return bundleText(texts)
}

function ownPath(kind: Kind, name: string): string {
  return `${folderName(kind)}/${name}.json`
}

function folderName(kind: string): string {
  return kind.toLowerCase()
}
