// Goal: Kafka has each record, under its key. Method: a real broker, read by Kafka's own consumer.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test, type TestContext } from 'vitest'
import type { KafkaDestination } from '../destination-schemas.ts'
import { QUICK_JAVA } from '#test/install/recipe.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { batchOf, openTestSink, type LineRecord, type TestSender } from './support.ts'

const server = sharedServer('kafka')
const run = promisify(execFile)

type Read = { readonly partition: string; readonly key: string; readonly record: LineRecord }

/** Runs a tool of Kafka. */
async function tool(
  context: TestContext,
  name: string,
  ...args: readonly string[]
): Promise<string> {
  const { jars, url = '' } = server.of(context)
  const all = [
    ...QUICK_JAVA,
    '-cp',
    `${jars}/*`,
    `org.apache.kafka.tools.${name}`,
    '--bootstrap-server',
    url,
  ]
  return (await run('java', [...all, ...args])).stdout
}

/** Sends one message with the Java client. */
async function sendWithJava(context: TestContext, topic: string, key: string): Promise<void> {
  const { jars, url = '' } = server.of(context)
  const producer = 'org.apache.kafka.tools.ConsoleProducer'
  const args = ['--bootstrap-server', url, '--topic', topic, '--reader-property', 'parse.key=true']
  const sent = run('java', [...QUICK_JAVA, '-cp', `${jars}/*`, producer, ...args])
  sent.child.stdin?.end(`${key}\t{"path":"/java"}\n`)
  await sent
}

async function read(context: TestContext, topic: string, count: number): Promise<readonly Read[]> {
  const shown = ['print.key=true', 'print.partition=true'].flatMap((each) => [
    '--formatter-property',
    each,
  ])
  const args = ['--topic', topic, '--from-beginning', '--max-messages', String(count), ...shown]
  const text = await tool(context, 'consumer.ConsoleConsumer', ...args)
  return text
    .trim()
    .split('\n')
    .map((line) => {
      const [partition = '', key = '', value = ''] = line.split('\t')
      return { partition, key, record: JSON.parse(value) as LineRecord }
    })
}

async function open(context: TestContext, place: Partial<KafkaDestination>): Promise<TestSender> {
  const { url = '' } = server.of(context)
  const kafka = { brokers: [url], topic: 'access', tls: false as const, ...place }
  return openTestSink({ kafka })
}

test('records with equal keys get into one partition, those without a key into all', async (context) => {
  await tool(context, 'TopicCommand', '--create', '--topic', 'keyed', '--partitions', '3')
  const sender = await open(context, { topic: 'keyed', key: 'consumer' })
  const consumers = ['billing', 'shop', 'billing', 'shop', null, null, null]
  await sender.deliver(batchOf(...consumers.map((consumer, at) => ({ consumer, path: `/${at}` }))))
  await sender.close()
  await sendWithJava(context, 'keyed', 'billing')
  const found = await read(context, 'keyed', consumers.length + 1)
  const partitionsOf = (key: string) =>
    new Set(found.filter((each) => each.key === key).map(({ partition }) => partition))
  const paths = [...consumers.map((_, at) => `/${at}`), '/java']
  expect(found.map(({ record }) => record.path).toSorted()).toEqual(paths)
  expect([...partitionsOf('billing'), ...partitionsOf('shop')]).toHaveLength(2)
  expect(partitionsOf('null').size).toBe(3)
})

test('a record that is too large for the topic is found, counted and left out', async (context) => {
  await tool(
    context,
    'TopicCommand',
    '--create',
    '--topic',
    'small',
    '--config',
    'max.message.bytes=2000',
  )
  const sender = await open(context, { topic: 'small', compression: 'none' })
  const long = { path: `/${'x'.repeat(3_000)}` }
  await sender.deliver(
    batchOf({ path: '/0' }, { path: '/1' }, long, { path: '/3' }, { path: '/4' }),
  )
  await sender.close()
  expect(sender.refused).toEqual([{ records: 1, reason: 'MESSAGE_TOO_LARGE' }])
  const found = await read(context, 'small', 4)
  expect(found.map(({ record }) => record.path)).toEqual(['/0', '/1', '/3', '/4'])
})
