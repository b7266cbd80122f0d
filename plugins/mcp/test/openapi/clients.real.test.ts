// Goal: the official clients accept the tools, in both versions of the protocol.
import { describe, expect, test } from 'vitest'
import { NEW, OLD, realSdks, SDKS } from '../clients/sdks.ts'
import { toolBench } from './support.ts'

const sdks = realSdks()

describe.each(SDKS)('the client for %s', (sdk) => {
  test.for([OLD, NEW])('lists and calls tools with version %s', async (version, context) => {
    const { worker } = await toolBench({ spec: { plugins: { 'key-auth': {} } } })
    const ask = sdks.client(sdk, context)
    expect(await ask('connect', `${worker.url}/mcp`, version, 'ada')).toBe(version)
    expect(await ask('list')).toBe(
      'pets_list createPet getPet putPet deletePet exportPets get_pets_id_owner upload sendForm',
    )
    const long = '12345678901234567891'
    const chip = sdk === 'TypeScript' ? `"${long}"` : long
    expect(await ask('call', 'createPet', `{"name":"a","chip":${chip}}`)).toBe(
      `POST /pets {"name":"a","chip":${long}}`,
    )
    expect(await ask('call', 'getPet')).toBe('Missing required arguments: id.')
  })
})
