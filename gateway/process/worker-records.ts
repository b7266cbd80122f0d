import { Recorder, type RecorderDependencies } from '../request/records/recorder.ts'
import type { FromWorker, WorkerStart } from './worker-protocol.ts'

type Dependencies = Pick<RecorderDependencies, 'metrics' | 'random' | 'epochMs'> & {
  readonly tell: (message: FromWorker) => void
}

/** Creates the Recorder of a worker thread, which sends its batches to the supervisor. */
export function workerRecorder(start: WorkerStart, { tell, ...rest }: Dependencies): Recorder {
  return new Recorder({
    ...start.blocks,
    ...rest,
    log: start.records,
    later: (ms, run) => void setTimeout(run, ms),
    sendLines: ({ bytes, records }) => tell({ type: 'records', lines: bytes, records }),
    sendBlock: (block) => tell({ type: 'block', block }),
  })
}
