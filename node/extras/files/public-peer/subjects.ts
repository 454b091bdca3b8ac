import { CID } from 'multiformats/cid'
import { parsePath } from '../../../../protocols/shared/content-path.ts'
import type { Published } from '../gateway/index.ts'
import { keyIn, recordKey, type IpnsNames } from '../../../files/names/index.ts'
import type { Subject } from './announcer.ts'
import type { DhtClient } from './dht.ts'

/** A cell signs its records anew every four hours. A foreign record that expires sooner is fetched and sent sooner. */
const RENEW_NAME_MS = 3_600_000
const MIN_RENEW_MS = 30_000

export interface Sources {
  published: Pick<Published, 'index'>
  names: Pick<IpnsNames, 'all' | 'record'>
  dht: Pick<DhtClient, 'put'>
  now(): number
}

/** Lists the names that may be announced. Each subject asks the index again when its turn comes. */
export function subjectsOf(sources: Sources): Subject[] {
  const { published, names } = sources
  const index = published.index()
  const subjects = new Map<string, Subject>()
  for (const { address, cid, sequence } of names.all()) {
    const name = `/ipns/${address}`
    if (subjects.has(name) || !index.has(CID.parse(cid))) continue
    const announce: Subject['announce'] = (signal) => putRecord(sources, address, sequence, signal)
    subjects.set(name, { name, version: `${cid} ${sequence}`, announce })
  }
  return [...subjects.values()]
}

/** A record may be older or newer than the agreed state, so the content that the record itself names must be public. */
async function putRecord({ published, names, dht, now }: Sources, address: string, least: bigint, signal: AbortSignal) {
  const record = await names.record(address, signal, { isFresh: true })
  if (record === undefined || record.sequence < least) throw new Error('the mesh has no current record of the name')
  if (!record.value.startsWith('/ipfs/') || !published.index().has(parsePath(record.value).root))
    throw new Error('the record of the name does not point to public content')
  const peers = await dht.put(recordKey(keyIn(address)), record.bytes, signal)
  return { peers, renewInMs: Math.max(MIN_RENEW_MS, Math.min(RENEW_NAME_MS, (record.expires - now()) / 2)) }
}
