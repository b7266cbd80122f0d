import { copyFileSync, writeFileSync } from 'node:fs'
import { pathOf } from '../../programs.ts'

import type { Server } from '../server.ts'

/** Writes what it receives to a file, as one JSON object per line. */
export const SYSLOG: Server = {
  name: 'syslog',
  version: 'system',
  license: 'GPL-3.0',
  about: 'rsyslog, over TCP and UDP',
  system: ['rsyslogd'],
  async start({ dir, port, processes }) {
    const file = `${dir}/messages.jsonl`
    writeFileSync(file, '', { flag: 'a' })
    writeFileSync(
      `${dir}/rsyslog.conf`,
      `
global(workDirectory="${dir}" maxMessageSize="64k")
module(load="imtcp")
module(load="imudp")
input(type="imtcp" address="127.0.0.1" port="${port}")
input(type="imudp" address="127.0.0.1" port="${port}")
template(name="json" type="list" option.jsonf="on") {
  property(outname="priority" name="pri" format="jsonf" datatype="number")
  property(outname="time" name="timereported" dateFormat="rfc3339" format="jsonf")
  property(outname="host" name="hostname" format="jsonf")
  property(outname="app" name="app-name" format="jsonf")
  property(outname="structuredData" name="structured-data" format="jsonf")
  property(outname="message" name="msg" format="jsonf")
}
action(type="omfile" file="${file}" template="json")
`,
    )
    // On Ubuntu, AppArmor confines the installed program to the system's own folders. A copy is not confined.
    copyFileSync(pathOf('rsyslogd'), `${dir}/rsyslogd`)
    const args = ['-n', '-f', `${dir}/rsyslog.conf`, '-i', `${dir}/rsyslog.pid`]
    await processes.serve(`${dir}/rsyslogd`, args, { ready: port })
    return { url: `tcp://127.0.0.1:${port}`, udpUrl: `udp://127.0.0.1:${port}`, file }
  },
}
