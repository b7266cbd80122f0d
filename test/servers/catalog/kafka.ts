import { existsSync, writeFileSync } from 'node:fs'
import { maven, QUICK_JAVA } from '../../install/recipe.ts'
import type { Server } from '../server.ts'

const VERSION = '4.4.0'
const CLUSTER_ID = 'cmFmdHdheS10ZXN0LWthZg'

/** The jars include the command-line tools of Kafka. */
export const KAFKA: Server = {
  name: 'kafka',
  version: VERSION,
  license: 'Apache-2.0',
  about: 'a Kafka broker in KRaft mode that creates topics on first use',
  system: ['java'],
  steps: [
    maven(
      `org.apache.kafka:kafka_2.13:${VERSION}`,
      `org.apache.kafka:kafka-tools:${VERSION}`,
      'org.slf4j:slf4j-simple:1.7.36',
    ),
  ],
  async start({ dir, freePort, home, port, processes }) {
    const controller = await freePort()
    const properties = `${dir}/server.properties`
    writeFileSync(
      properties,
      `
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:${controller}
listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controller}
controller.listener.names=CONTROLLER
log.dirs=${dir}/data
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
group.initial.rebalance.delay.ms=0
`,
    )
    const java = [
      ...QUICK_JAVA,
      '-Xmx512m',
      '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
      '-cp',
      `${home}/*`,
    ]
    const format = ['kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', properties]
    if (!existsSync(`${dir}/data/meta.properties`))
      await processes.run('java', [...java, ...format])
    await processes.serve('java', [...java, 'kafka.Kafka', properties], { ready: port })
    return { url: `127.0.0.1:${port}`, jars: home }
  },
}
