import { Recorder, type RecorderDependencies } from '#gateway/request/records/recorder.ts'
import { Random } from '#shared/base/random.ts'

/** A Recorder that records nothing and has no clock, unless `given` says otherwise. */
export function recorderWith(given: Partial<RecorderDependencies>): Recorder {
  return new Recorder({
    gateway: 'gw1',
    group: 'default',
    query: 'mask',
    log: null,
    isOn: false,
    metrics: { count: () => {} },
    random: new Random(7),
    epochMs: () => 0,
    later: () => {},
    sendLines: () => {},
    sendBlock: () => {},
    ...given,
  })
}
