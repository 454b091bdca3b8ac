import type { Stream } from '@libp2p/interface'
import { expect } from 'chai'
import type { Request } from '../../../../protocols/blocks/codec.ts'
import { servePush } from '../../../../protocols/blocks/serve-push.ts'
import { randomBlocks } from '../../../helpers/content/block-peers.ts'
import { Watched } from '../../../helpers/content/held-bytes.ts'
import { inFull } from '../../../helpers/in-full.ts'

const PUSHED = 2000

describe('a push of blocks, while it is served', () => {
  inFull.it('keeps nothing of what is stored: a member pushes as much as it likes', async () => {
    const [block] = await randomBlocks(1, 100)
    const watched = new Watched()
    let [kept, given] = [Infinity, 0]
    const next = async (): Promise<Request | undefined> => {
      await new Promise((resolve) => setImmediate(resolve))
      if (given++ < PUSHED)
        return watched.add({ type: 'push' as const, blocks: [{ cid: block!.cid.bytes, bytes: block!.bytes }] })
      kept = await watched.held()
      return undefined
    }
    const stream = Object.assign(new EventTarget(), { send: () => true }) as unknown as Stream
    const sink = { matches: async () => true, put: async () => undefined }
    const served = { stream, peer: 'member', next, signal: new AbortController().signal }
    await servePush(served, { sink, lease: { add: () => undefined, release: () => undefined } })
    expect(kept).to.be.below(50)
  })
})
