import { setImmediate } from 'node:timers/promises'
import * as dagCbor from '@ipld/dag-cbor'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { Ledger } from '../../../../node/extras/files/hosting/ledger.ts'
import { searchRoots } from '../../../../node/extras/files/hosting/lost-roots.ts'
import { Outlines } from '../../../../node/extras/files/hosting/outline.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'

const { signal } = new AbortController()
const rootOf = async (bytes) => String(CID.createV1(dagCbor.code, await sha256.digest(bytes)))
const outline = dagCbor.encode({ lacks: 'a version', sequence: 1, blocks: [] })
const kept = await rootOf(outline)
const lost = await Promise.all(Array.from({ length: 50 }, (_, at) => rootOf(dagCbor.encode(at))))

/** Another node has the root `kept`. The search for any other root fails when `search` ends. */
function contentWith(search: (ended: AbortSignal) => Promise<unknown>): any {
  let isFetched = false
  const get = async (cid, ended) => {
    ended.throwIfAborted()
    if (String(cid) !== kept) return search(ended).then(() => Promise.reject(new Error('nobody sent the block')))
    isFetched = true
    return outline
  }
  return { fetching: () => get, stored: async (cid) => (isFetched && String(cid) === kept ? outline : undefined) }
}

describe('a host with fifty roots that nobody has any more', () => {
  it('counts the other roots after five timeouts in a row', async () => {
    let timeouts = 0
    const content = contentWith(async () => (timeouts = await setImmediate(timeouts + 1)))
    const ledger = new Ledger({ getSync() {}, async batch() {}, async *entries() {} } as any, 'alpha')
    const walk = { get: content.fetching(), lostAmong: (roots) => searchRoots(content, roots, signal), signal }
    await ledger.catchUp({ added: 'a', freed: 'f' } as any, () => [...lost, kept], walk)
    expect([ledger.bytes, timeouts]).to.eql([256, 5])
  })

  it('finds an outline at another node, and does not wait for the searches to end', async () => {
    const content = contentWith((ended) => unlessAborted(new Promise(() => {}), ended))
    const outlines = new Outlines({ content } as any, {} as any, 'alpha', 'folder:1')
    expect([...(await outlines.among(lost.toSpliced(5, 0, kept), signal))]).to.eql([[kept, 'a version']])
  })
})
