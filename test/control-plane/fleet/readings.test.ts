// Goal: gateways that do not respond cost a bounded time and bounded memory. Method: the reading service of a node, and
// a manual clock.
import { expect, test } from 'vitest'
import { READINGS_WAITING_MAX, ReadingService } from '#control-plane/fleet/readings.ts'
import { READINGS_MS_MAX } from '#shared/limits.ts'
import { linkedExchanges } from './linked-exchanges.ts'

test('silent gateways are awaited until the timeout, with a bounded number of requests', async () => {
  const counter = {
    limit: { name: 'minute', limit: 5, window: '1m' },
    bucket: '*',
    key: ['ada'],
    groups: ['default'],
  }
  const lines: string[] = []
  const timers: (() => void)[] = []
  const service = new ReadingService({
    plane: linkedExchanges()[0],
    clock: {
      after(ms, action) {
        expect(ms).toBe(READINGS_MS_MAX)
        timers.push(action)
        return () => {}
      },
    },
    gateways: {
      broadcast(lineOf) {
        lines.push(String(lineOf('default')))
        return ['gw1', 'gw1'].map((name) => ({ name, group: 'default' }))
      },
    },
  })
  const reading = Array.from({ length: READINGS_WAITING_MAX }, () => service.read([counter]))
  await expect(service.read([])).rejects.toMatchObject({ code: 'OVERLOADED' })

  const asks = lines.map((line) => JSON.parse(line).ask as string)
  service.recordResponse(asks[0] ?? '', { gateway: 'gw1', readings: [] })
  service.recordResponse(asks[0] ?? '', { gateway: 'gw1', readings: [] })
  expect(await reading[0]).toHaveLength(2)
  service.recordResponse(asks[1] ?? '', { gateway: 'gw1', readings: [] })
  for (const over of timers.splice(0)) over()
  expect((await Promise.all(reading)).map(({ length }) => length).slice(0, 3)).toEqual([2, 1, 0])

  const further = service.read([])
  for (const over of timers) over()
  expect(await further).toEqual([])
})
