import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { multiaddr } from '@multiformats/multiaddr'
import { originOf } from '../../../node/records/journal/origin.ts'
import { networkOf } from '../../helpers/network/callee.ts'
import { JournalCopies } from '../../../node/records/journal/copies.ts'
import { openDatabase } from '../../../node/base/storage/database.ts'
import { createLog } from '../../../node/base/telemetry/log.ts'
import { MESH } from '../../helpers/sensing/journal-host.ts'
import { startLibp2p } from '../../helpers/network/libp2p-pair.ts'
import type { Figure } from '../figure.ts'

const JOURNALS = 100
const MEASURED_MS = 60_000
/** Until all were looked at, and the code is warm. */
const WARM_MS = 30_000

/** What it costs a witness to follow the journals of a mesh, the connections to its nodes included. */
export async function measureWitness(directory: string): Promise<Figure> {
  const onFatal = (error: unknown): never => {
    throw error
  }
  const database = await openDatabase(directory, { onFatal })
  const hosts = fork(join(import.meta.dirname, 'journal-hosts.ts'), [String(JOURNALS)])
  const [addresses] = (await once(hosts, 'message')) as [string[]]
  const libp2p = await startLibp2p()
  for (const address of addresses) await libp2p.dial(multiaddr(address))
  const key = await generateKeyPair('Ed25519')
  const witness = new JournalCopies({
    network: networkOf(libp2p),
    meshId: MESH,
    origin: originOf(MESH, libp2p.peerId.toString()),
    isWitness: true,
    keptFrom: () => 0,
    sign: (message) => key.sign(message),
    database,
    peers: () => libp2p.getPeers(),
    nameOf: (peerId) => peerId,
    say: () => undefined,
    judge: () => undefined,
    log: createLog({ level: 'silent', format: 'text' }).forComponent('witness'),
  })
  await witness.start()
  await delay(WARM_MS)
  const before = process.cpuUsage()
  await delay(MEASURED_MS)
  const { user, system } = process.cpuUsage(before)
  const isBehind = witness.rows().filter(({ size }) => size < MEASURED_MS / 1000)
  if (witness.rows().length < JOURNALS || isBehind.length > 0) throw new Error('the witness does not keep up')
  await witness.stop()
  await database.close()
  await libp2p.stop()
  hosts.disconnect()
  const value = ((user + system) / 1000 / MEASURED_MS) * 100
  return { name: `a witness of ${JOURNALS} journals of an entry a second`, value, unit: '% of a core', target: '≤ 10' }
}
