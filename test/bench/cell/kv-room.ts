import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { directorySize } from '../../../node/base/storage/directory-size.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { EtcdClient } from '../../helpers/keys/etcd-client.ts'
import { awaitCalm } from '../cpu-time.ts'
import type { Figure, Report } from '../figure.ts'

const MIB = 1_048_576
const PACED_PUTS = 60
const PACE_MS = 750

export async function benchRoom(): Promise<Report> {
  const remarks = [
    'One node stores random values. The small puts come every 750 ms into a store of 3000 keys, and their figure is all that the process writes meanwhile (`write_bytes`), without LevelDB’s later compactions.',
    'The sizes are those of the node’s whole directory. The first one includes the spare copy of the newest snapshot, and the log since then. The last one follows `DeleteRange`, `Compact` and `Defragment`.',
  ]
  return { figures: await Array.fromAsync(roomFigures()), remarks }
}

async function* roomFigures(): AsyncGenerator<Figure> {
  const cell = await RealCell.open({ apart: true })
  let client: EtcdClient
  const put = (bytes: number) =>
    client.call('Put', { key: Buffer.from(`k/${randomBytes(8).toString('hex')}`), value: randomBytes(bytes) })
  const paced = async (count: number) => {
    for (let n = 0; n < count; n++) await Promise.all([put(1000), delay(PACE_MS)])
    return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${cell.pid('a')}/io`, 'utf8'))![1])
  }
  const size = async () => (await directorySize(cell.stage.path('a'))) / MIB
  try {
    await cell.found('a')
    await cell.leader()
    client = await EtcdClient.of(cell.stage.path('a'))
    for (let n = 0; n < 30; n++) await Promise.all(Array.from({ length: 100 }, () => put(1000)))
    // This empties LevelDB's buffers, whose flush would otherwise fall into the measurement by chance.
    await client.call('Defragment')
    const before = await paced(PACED_PUTS / 2)
    yield {
      name: 'written for a put of 1 kB',
      value: ((await paced(PACED_PUTS)) - before) / PACED_PUTS / 1000,
      unit: 'kB',
    }
    for (let n = 0; n < 126; n++) await put(MIB)
    // While a snapshot or a compaction runs, old and new files lie side by side.
    await awaitCalm([cell.pid('a')])
    yield { name: 'disk with 129 MiB of keys', value: await size(), unit: 'MiB' }
    const { header } = await client.call('DeleteRange', { key: Buffer.from('k/'), rangeEnd: Buffer.from('k0') })
    await client.call('Compact', { revision: header.revision })
    await client.call('Defragment')
    yield { name: 'disk after deleting and compacting them', value: await size(), unit: 'MiB', target: '≤ 30' }
  } finally {
    client?.close()
    await cell.close()
  }
}
