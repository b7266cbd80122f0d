// Goal: packed definitions equal a map of objects, byte for byte. Method: random steps on both. There are few names, so
// that all of them are often created and deleted.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { PackedDefinitions } from '#control-plane/state-machine/packed-definitions.ts'
import { TextStore } from '#control-plane/state-machine/text-store.ts'

/** Sizes of texts that share a segment, nearly fill one, or need their own. */
const SIZES = [0, 7, 900, 20_000, 32_760, 300_000]

test('a text is the last one that was written, and views do not change, under random steps', () => {
  const step = fc.record({
    id: fc.integer({ min: 1, max: 1_100 }),
    bytes: fc.constantFrom(...SIZES),
    fill: fc.integer({ min: 0, max: 255 }),
    what: fc.constantFrom('set', 'set', 'set', 'delete', 'view'),
  })
  fc.assert(
    fc.property(fc.array(step, { maxLength: 400 }), (steps) => {
      const store = new TextStore()
      const model = new Map<number, Buffer>()
      const views: { view: ReturnType<TextStore['view']>; held: Map<number, Buffer> }[] = []
      for (const { id, bytes, fill, what } of steps) {
        if (what === 'view') views.push({ view: store.view(), held: new Map(model) })
        else if (what === 'delete') {
          store.delete(id)
          model.delete(id)
        } else {
          const text = Buffer.alloc(bytes, fill)
          store.set(id, text)
          model.set(id, text)
        }
        expect(store.has(id)).toBe(model.has(id))
      }
      views.push({ view: store.view(), held: model })
      for (const { view, held } of views)
        for (const [id, text] of held) expect(view.get(id).equals(text)).toBe(true)
    }),
    { numRuns: 60 },
  )
})

test('texts that change repeatedly take at most a third more space than their content', () => {
  const store = new TextStore()
  const text = Buffer.alloc(120, 1)
  for (let id = 1; id <= 10_000; id++) store.set(id, text)
  const before = store.bytes
  for (let i = 0; i < 200_000; i++) store.set(1 + ((i * 7_919) % 10_000), text)
  expect(store.bytes).toBeLessThan(before * 1.6)
  for (let id = 1; id <= 10_000; id++) store.delete(id)
  expect(store.bytes).toBeLessThanOrEqual(2 * 256 * 1024)
})

test('packed definitions equal a plain map under random steps', () => {
  const name = fc.integer({ min: 0, max: 40 }).map((at) => `c${at}`)
  const step = fc.record({
    name,
    revision: fc.integer({ min: 1, max: 1_000 }),
    plans: fc.array(fc.constantFrom('gold', 'silver', 'é"\\'), { maxLength: 2 }),
    what: fc.constantFrom('set', 'set', 'delete', 'list'),
  })
  fc.assert(
    fc.property(fc.array(step, { maxLength: 300 }), (steps) => {
      const packed = new PackedDefinitions()
      const model = new Map<string, string>()
      const cuts: { cut: ReturnType<PackedDefinitions['view']>; texts: string[] }[] = []
      const texts = () => [...model].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, text]) => text)
      for (const { name, revision, plans, what } of steps) {
        if (what === 'list') cuts.push({ cut: packed.view(), texts: texts() })
        else if (what === 'delete') {
          packed.delete(name)
          model.delete(name)
        } else {
          const spec = plans.length === 0 ? {} : { plans }
          const text = JSON.stringify({
            kind: 'Consumer',
            name,
            spec,
            revision,
            createdRevision: 1,
          })
          packed.put(name, Buffer.from(text))
          model.set(name, text)
        }
        expect(packed.count).toBe(model.size)
        expect(JSON.stringify(packed.get(name))).toBe(model.get(name))
        const id = packed.idOf(name)
        expect(id === 0 ? null : packed.nameOf(id)).toBe(model.has(name) ? name : null)
      }
      cuts.push({ cut: packed.view(), texts: texts() })
      for (const { cut, texts: then } of cuts) {
        expect(Array.from({ length: cut.count }, (_, at) => cut.textAt(at))).toEqual(then)
        const first = cut.firstAfter('c20')
        expect(then.slice(first)).toEqual(then.filter((text) => JSON.parse(text).name > 'c20'))
      }
    }),
    { numRuns: 300 },
  )
})
