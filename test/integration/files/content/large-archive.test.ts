import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { DagFetch } from '../../../../node/extras/files/ipfs/dag-fetch.ts'
import { Origins } from '../../../../node/extras/files/ipfs/origins.ts'
import { Source } from '../../../../node/extras/files/ipfs/source.ts'
import { addFiles, bytesOf, startContentNode } from '../../../helpers/content/content-node.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'

const { signal } = new AbortController()

describe('an archive of large leaves from a gateway', () => {
  it('is stored although its answer stays open, except for a leaf with other bytes', async () => {
    const [holder, { content, stop }] = [await startContentNode(), await startContentNode()]
    const bytes = randomBytes(7_000_000)
    const root = CID.parse((await addFiles(holder, [{ path: 'file', bytes }]))[0]!.cid)
    const archive = await bytesOf(holder.content.car(String(root), ownWork(signal)))
    const server = createServer((_, response) => response.write(archive))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const source = new Source(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
    const sources = { stallMs: 600_000, of: () => [source] }
    const fetchOf = (): DagFetch => {
      const blocks = new Origins(content, new MemorySublevel(), new MemorySublevel()).blocks(content.local.hold())
      return new DagFetch({ root, isDirect: false, maxBytes: 2 * bytes.length, sources, blocks, signal })
    }
    try {
      archive[archive.length - 1]! ^= 1
      const lying = fetchOf()
      const lacking = await lying.run()
      expect([lacking.length, await content.has(lacking[0]!)]).to.deep.equal([1, false])
      expect(lying.tallies[0]!.error).to.include('do not match the hash')
      archive[archive.length - 1]! ^= 1
      const honest = fetchOf()
      expect(await honest.run()).to.deep.equal([])
      expect(honest.tallies[0]!.bytes).to.be.within(bytes.length, bytes.length + 1000)
      expect(bytes.equals(await bytesOf(content.cat(String(root), {}, ownWork(signal))))).to.equal(true)
    } finally {
      server.close().closeAllConnections()
      await Promise.all([holder.stop(), stop()])
    }
  })
})
