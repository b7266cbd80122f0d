import { moved } from '../base/rpc.ts'
import { Recorder } from '../request/records/recorder.ts'
import type { Supervisor } from './supervisor-link.ts'
import type { WorkerStart } from './worker-protocol.ts'

type Dependencies = Pick<
  ConstructorParameters<typeof Recorder>[0],
  'epochMs' | 'later' | 'metrics' | 'random'
>

/** Creates a Recorder that moves each batch of access records to the supervisor, which returns its memory. */
export function connectRecorder(
  { sendsBlocks, settings }: WorkerStart,
  { calls }: Supervisor,
  dependencies: Dependencies,
): Recorder {
  const recorder: Recorder = new Recorder({
    ...settings.blocks,
    ...dependencies,
    isOn: sendsBlocks,
    log: settings.records?.settings ?? null,
    sendLines: ({ bytes, records }) =>
      void calls.writeRecords(moved(bytes), records).then((back) => recorder.lines.release(back)),
    sendBlock: ({ bytes, ...counts }) =>
      void calls.addBlock(moved(bytes), counts).then((back) => recorder.blocks.release(back)),
  })
  return recorder
}
