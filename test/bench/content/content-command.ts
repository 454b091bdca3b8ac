import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createReadStream, readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { SOCKET_NAME } from '../../../node/base/http/socket-path.ts'
import { readApiFiles } from '../../../node/base/storage/api-file.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { LONG_WORK } from '../../helpers/processes.ts'

/** The node's CPU seconds for each GiB, when it reads a file itself and when the bytes come over its Unix socket. */
export async function addCpuSeconds(mib: number): Promise<{ byPath: number; streamed: number }> {
  const cell = await RealCell.of(1, { apart: true })
  const { stage } = cell
  const file = stage.path('file')
  async function measured(add: () => Promise<unknown>): Promise<number> {
    function* pieces() {
      for (let at = 0; at < mib; at++) yield randomBytes(2 ** 20)
    }
    await writeFile(file, pieces(), { flush: true })
    const before = cpuTicks(cell.pid('a'))
    await add()
    return ((cpuTicks(cell.pid('a')) - before) / 100) * (1024 / mib)
  }
  async function stream(): Promise<void> {
    const { token } = await readApiFiles(resolvePaths({ path: stage.path('a'), env: {} }))
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/octet-stream' }
    const socketPath = stage.path('a', SOCKET_NAME)
    const sent = request({ socketPath, method: 'POST', path: '/api/v1/add?name=file', headers })
    const answered = once(sent, 'response').then(([response]) => text(response))
    const [rows] = await Promise.all([answered, pipeline(createReadStream(file, { highWaterMark: 2 ** 20 }), sent)])
    if (!rows.includes('"cid"') || rows.includes('"error"')) throw new Error(`not added: ${rows}`)
  }
  try {
    await stage.did('a', ['add', '-'], { input: 'loads the code' })
    const streamed = await measured(stream)
    return { streamed, byPath: await measured(() => stage.did('a', ['add', '--by-path', file], LONG_WORK)) }
  } finally {
    await cell.close()
  }
}

/** The user and system time of a process on Linux. A tick is a hundredth of a second. */
function cpuTicks(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1]!.split(' ')
  return Number(fields[11]) + Number(fields[12])
}
