import assert from 'node:assert/strict'
import type { PeerId } from '@libp2p/interface'
import { SILENT_HEDGE_MS } from '../../../../node/files/content/constants.ts'
import type { MemberPorts } from '../../../../node/files/content/index.ts'
import { Pushes } from '../../../../node/files/pins/add/pushes.ts'
import { MAX_TAKES } from '../../../../protocols/blocks/constants.ts'
import { BLOCKS_PROTOCOL, openPush } from '../../../../protocols/blocks/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { openStream } from '../../../../protocols/shared/open-stream.ts'
import { frame, randomBlocks, startBlockServer, type TestBlock } from '../../../helpers/content/block-peers.ts'
import { startContentNode } from '../../../helpers/content/content-node.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { connect, startLibp2p, until } from '../../../helpers/network/libp2p-pair.ts'

const { signal } = new AbortController()
const never = (): Promise<never> => new Promise(() => {})

describe('the holders of an add', () => {
  /** Only the two blocks of 200 kB are worth passing on. The last block is the root. */
  let blocks: TestBlock[]
  let stops: (() => unknown)[]
  before(async () => {
    const sizes = [2_097_152, 2_097_152, 200_000, 1000, 200_000, 1000]
    blocks = (await Promise.all(sizes.map((size) => randomBlocks(1, size)))).flat()
  })
  beforeEach(() => void (stops = []))
  afterEach(() => Promise.all(stops.map((stop) => stop())))

  async function start(ofFirst: Parameters<typeof startBlockServer>[0] = {}, ofSecond: Partial<MemberPorts> = {}) {
    const [counts, verdicts] = [{ pushed: 0, fetched: 0, served: 0 }, [] as unknown[]]
    const members: MemberPorts = {
      mayPush: () => true,
      lease: () => assert.fail(),
      judge: (_peer, verdict) => void verdicts.push(verdict),
      transferred: (what, count) => void (counts[what] += count),
      ...ofSecond,
    }
    const nodes = await Promise.all([startLibp2p(), startBlockServer(ofFirst), startContentNode({ members })])
    const [source, first, second] = nodes
    stops.push(() => Promise.all([source.stop(), first.handler.stop(), first.libp2p.stop(), second.stop()]))
    await Promise.all([connect(source, first.libp2p), connect(source, second.libp2p)])
    await connect(second.libp2p, first.libp2p)
    const open = async (peer: PeerId) =>
      Object.assign(await openStream(source, peer, BLOCKS_PROTOCOL, { signal }), { hasTakes: true })
    return { source, first, second, counts, verdicts, open }
  }

  /** Adds the blocks, and asserts that the second holder keeps all of them until their root is pinned. */
  async function add({ source, first, second, open, verdicts }: Awaited<ReturnType<typeof start>>, isPatient = true) {
    const pushes = new Pushes(
      {
        pushTo: (peer) => openPush(open, peer, signal),
        stored: async (wanted) => blocks.find(({ cid }) => cid.equals(wanted))!.bytes,
      },
      { info() {} },
      isPatient ? 100_000 : 0,
    )
    for (const { libp2p } of [first, second]) await pushes.open([String(libp2p.peerId)], signal)
    for (const { cid, bytes } of blocks) await pushes.push(cid, bytes)
    await pushes.finish()
    const { content } = second
    for (const { cid, bytes } of blocks) assert.equal(Buffer.compare((await content.stored(cid))!, bytes), 0)
    const areHeld = () => Promise.all(blocks.map(({ cid }) => content.local.isHeld(cid)))
    assert.deepEqual([new Set(await areHeld()), verdicts], [new Set([true]), []])
    content.endPush(String(source.peerId), String(blocks.at(-1)!.cid))
    assert.deepEqual(new Set(await areHeld()), new Set([false]))
    return pushes
  }

  it('pass its large blocks on', async () => {
    const cell = await start()
    const begunMs = performance.now()
    await add(cell)
    // On a busy machine a holder can seem silent, and the source then rightly sends its blocks.
    if (performance.now() - begunMs < SILENT_HEDGE_MS)
      assert.deepEqual(cell.counts, { pushed: 4, fetched: 2, served: 0 })
  })

  inFull.it('get no large block again that they have already', async () => {
    const cell = await start()
    const lease = cell.second.content.local.hold()
    for (const { cid, bytes } of blocks) await cell.second.content.put(cid, bytes, lease)
    lease.release()
    await add(cell)
    assert.deepEqual(cell.counts, { pushed: 4, fetched: 0, served: 0 })
  })

  it('get the blocks from the source if the first holder fails', async () => {
    const put = () => Promise.reject(new CodedError('E_QUOTA', 'the block store is full'))
    const cell = await start({ sink: { matches: async () => true, put } })
    const pushes = await add(cell)
    assert.deepEqual([pushes.has(String(cell.first.peer)), cell.counts.pushed >= 6], [false, true])
  })

  inFull.it('get the blocks from the source if the first holder does not send them', async () => {
    await add(await start({ source: { sizeOf: never, get: never } }), false)
  })

  inFull.it('take nothing for a source that may not read everything, or from a stranger', async () => {
    let stranger: PeerId | undefined
    const limits: Partial<MemberPorts>[] = [
      { filterFor: () => async () => false },
      { mayPush: (peer) => !peer.equals(stranger) },
    ]
    for (const limit of limits) {
      const cell = await start({}, limit)
      stranger = cell.first.peer
      await add(cell)
      assert.deepEqual([cell.first.loaded(), cell.counts.fetched], [0, 0])
    }
  })

  inFull.it('refuse more takes than the window allows', async () => {
    const { first, open } = await start({ take: never })
    const [stream, cid] = [await open(first.peer), blocks[0]!.cid.bytes]
    for (const length of [MAX_TAKES, 1])
      stream.send(frame({ type: 'take', from: String(first.peer), cids: Array.from({ length }, () => cid) }))
    await until(() => first.verdicts.includes('E_BLOCKS_LIMIT'))
  })
})
