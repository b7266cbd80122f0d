// Goal: the work for one message is limited, whatever its type. Method: ordinary messages, and budgets that are too small for them.
// @module-tag slow
import { fromJson, toBinary, type JsonValue } from '@bufbuild/protobuf'
import { expect, test } from 'vitest'
import { Budget, BudgetExceeded } from '../budget.ts'
import { readDescriptors } from '../descriptors.ts'
import { encodeJson } from '../json-encoder.ts'
import { chargeForMessage } from '../message-cost.ts'
import { DESCRIPTORS, startGateway, startShop } from './shop-server.ts'

const registry = readDescriptors(DESCRIPTORS)
if (typeof registry === 'string') throw new Error(registry)
const types = [...registry].filter((type) => type.kind === 'message')
const item = registry.getMessage('shop.Item')!
const conversion = { registry, alwaysEmitImplicit: true }

function measureSteps(type: typeof item, json: JsonValue): number {
  const budget = new Budget(1)
  chargeForMessage(
    type,
    toBinary(type, fromJson(type, json, { registry: conversion.registry })),
    conversion,
    budget,
  )
  return budget.steps
}

test('an empty message costs a step for each field of its type', () => {
  for (const type of types) {
    const budget = new Budget(1)
    chargeForMessage(type, new Uint8Array(), conversion, budget)
    expect(budget.steps).toBeGreaterThan(type.fields.length)
  }
})

test('the message in an Any is charged too', () => {
  const any = conversion.registry.getMessage('google.protobuf.Any')!
  expect(measureSteps(any, { '@type': 'a/shop.Item' })).toBeGreaterThan(measureSteps(item, {}))
})

test.for<[string, JsonValue]>([
  ['GRPC_JSON_STEPS_MAX', { tags: Array.from({ length: 300 }, () => '') }],
  ['GRPC_JSON_BYTES_OUT_MAX', { tags: ['a'.repeat(2_000)] }],
])('both directions stop at %s', ([limit, json]) => {
  const bytes = toBinary(item, fromJson(item, json))
  for (const convert of [
    (budget: Budget) => chargeForMessage(item, bytes, conversion, budget),
    (budget: Budget) => encodeJson(item, json, { ...conversion, subjects: [], budget }),
  ]) {
    convert(new Budget(1))
    expect(() => convert(new Budget(1e-4))).toThrow(BudgetExceeded)
    expect(() => convert(new Budget(1e-4))).toThrow(limit)
  }
})

test('a response beyond the budget gets RESPONSE_TOO_LARGE', async () => {
  const values = Array.from({ length: 400_000 }, () => ({}))
  const shop = await startShop({ unary: (_call, done) => done(null, { parts: values }) })
  const { send } = await startGateway(shop.upstream)
  expect(await send('GET /items/1')).toMatchObject({
    status: 502,
    json: { error: { code: 'RESPONSE_TOO_LARGE' } },
  })
})
