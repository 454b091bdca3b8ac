import * as dagCbor from '@ipld/dag-cbor'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { Ledger } from '../../../node/files/hosting/ledger.ts'
import { Outlines } from '../../../node/files/hosting/outline.ts'
import { sleep } from '../../../protocols/shared/pause.ts'

const { signal } = new AbortController()
const rootOf = async (bytes) => String(CID.createV1(dagCbor.code, await sha256.digest(bytes)))
const outline = dagCbor.encode({ lacks: 'a version', sequence: 1, blocks: [] })
const kept = await rootOf(outline)
const lost = await Promise.all(Array.from({ length: 50 }, (_, at) => rootOf(dagCbor.encode(at))))
const stored = async (cid) => (String(cid) === kept ? outline : undefined)

/** Only the search for the first lost root ends by itself. */
async function get(cid, ended) {
  if (String(cid) === lost[0]) throw new Error('nobody sent the block')
  return (await stored(cid)) ?? sleep(3_600_000, ended)
}

describe('a host whose roots nobody has any more', () => {
  it('counts the other roots without a whole search for each lost one', async () => {
    const ledger = new Ledger({ getSync() {}, async batch() {}, async *entries() {} } as any, 'alpha')
    await ledger.catchUp({ added: 'a', freed: 'f' } as any, () => [lost[0], lost[1], kept], { get, signal })
    expect(ledger.bytes).to.equal(256)
  })

  it('finds its outline among any number of them', async () => {
    const outlines = new Outlines({ content: { stored, fetching: () => get } } as any, {} as any, 'alpha', 'folder:1')
    expect([...(await outlines.among([...lost, kept], signal))]).to.eql([[kept, 'a version']])
  })
})
