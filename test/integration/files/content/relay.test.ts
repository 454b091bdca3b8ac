import { expect } from 'chai'
import { addFiles, bytesOf, startContentNode } from '../../../helpers/content/content-node.ts'
import { startLibp2p, until } from '../../../helpers/network/libp2p-pair.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'

describe('content over a relayed connection', () => {
  it('comes from a holder that nobody can dial', async () => {
    const relay = await startLibp2p({ isRelay: true })
    const listen = [`${relay.getMultiaddrs()[0]!.toString()}/p2p-circuit`]
    const holder = await startContentNode({}, { listen })
    // Listens nowhere, so that the holder cannot dial back, either.
    const reader = await startContentNode({}, { listen: [] })
    try {
      await until(() => holder.libp2p.getMultiaddrs().length > 0)
      const connection = await reader.libp2p.dial(holder.libp2p.getMultiaddrs())
      expect(connection.direct).to.equal(false)
      const [row] = await addFiles(holder, [{ path: 'file', bytes: Buffer.alloc(60_000, 7) }])
      const bytes = await bytesOf(reader.content.cat(row!.cid, {}, ownWork(new AbortController().signal)))
      expect(bytes.equals(Buffer.alloc(60_000, 7))).to.equal(true)
      expect(reader.libp2p.getConnections(holder.libp2p.peerId).every(({ direct }) => !direct)).to.equal(true)
    } finally {
      await Promise.all([holder.stop(), reader.stop(), relay.stop()])
    }
  })
})
