import assert from 'node:assert/strict'
import { setImmediate as turn } from 'node:timers/promises'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import { SendAhead } from '../../../../../node/extras/files/folders/device/send-ahead.ts'

const MIB = 2 ** 20
const cid = CID.parse('bafkqaaa')

describe('sending a large file before its commit', () => {
  async function sender({ freeBytes = 1000 * MIB } = {}) {
    const pushed: (PromiseWithResolvers<void> & { bytes: Uint8Array })[] = []
    const push = (_: CID, bytes: Uint8Array) => pushed[pushed.push({ bytes, ...Promise.withResolvers() }) - 1]!.promise
    const node = {
      membership: { self: { cell: 'home', peerId: 'desk' } },
      content: { pushTo: async () => ({ push, abort: () => undefined }) },
    }
    const head = { peerId: String(peerIdFromPrivateKey(await generateKeyPair('Ed25519'))), freeBytes }
    const ahead = { signal: new AbortController().signal, onSent: () => undefined }
    const send = new SendAhead(node as never, { id: 'folder', cell: 'home' }).senderFor(100 * MIB, head as never, ahead)
    const offer = async (count: number): Promise<number> => {
      await turn()
      for (let index = 0; index < count; index++) send?.(cid, new Uint8Array(MIB))
      await turn()
      return pushed.length
    }
    return { pushed, offer }
  }

  it('leaves blocks to the commit while the link is behind, and goes on when it has caught up', async () => {
    const { pushed, offer } = await sender()
    assert.equal(await offer(20), 16)
    pushed[0]!.resolve()
    assert.equal(await offer(2), 17)
  })

  it('stops after a failure, and leaves the bytes whole that may still wait in the connection', async () => {
    const { pushed, offer } = await sender()
    await offer(1)
    pushed[0]!.reject(new Error('refused'))
    assert.equal(await offer(1), 1)
    assert.equal(pushed[0]!.bytes.length, MIB)
  })

  it('sends nothing to a home cell with little room', async () => {
    assert.equal(await (await sender({ freeBytes: 199 * MIB })).offer(1), 0)
  })
})
