import { expect } from 'chai'
import { decode } from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import type { FinalEpoch, MeshState } from '../../../../consensus/chain/index.ts'
import { partsCodec } from '../../../../consensus/chain/index.ts'
import { EpochContent, type EpochContentInit } from '../../../../node/files/pins/epochs/epoch-content.ts'
import { blocksOf, rootOf, segmentOf } from '../../../../node/files/pins/epochs/epoch-segments.ts'
import { Gaps } from '../../../../node/mesh/chain/gaps.ts'
import { until } from '../../../helpers/network/libp2p-pair.ts'
import { bytes, valueOf } from '../../mesh/chain/mesh-directory.ts'
import { inFull } from '../../../helpers/in-full.ts'

const part = (text: string) => bytes(text)

/** An encoded block of nothing that is an epoch, but of its form. */
function blockAt(height: number): Uint8Array {
  const list = part('none')
  return partsCodec.encode({
    header: part(`header ${height}`),
    precommits: part(`precommits ${height}`),
    reports: part(`reports ${height}`),
    attestations: list,
    governance: list,
    evidence: list,
  })
}

describe('epochs as content', () => {
  let stored: Map<string, Uint8Array>
  let held: Set<string>
  let pinned: Map<string, string>
  let removed: string[]
  let isLeader: boolean
  let isFull: boolean
  let height: number
  let oldest: number
  let keep: number
  let told: (() => void)[]
  let service: EpochContent
  let spreadMs: number
  let gaps: Gaps
  let warnings: string[]

  beforeEach(() => {
    spreadMs = 0
    gaps = new Gaps()
    warnings = []
    ;[stored, held, pinned, removed, told] = [new Map(), new Set(), new Map(), [], []]
    ;[isLeader, isFull, height, oldest, keep] = [true, false, 0, 1, 0]
    const put = async (cid: CID, data: Uint8Array, lease: { add: (cid: CID) => Promise<void> }) => {
      if (isFull) throw new Error('the store is full')
      await lease.add(cid)
      stored.set(cid.toString(), data)
    }
    const hold = () => {
      const own = new Set<string>()
      return {
        add: async (cid: CID) => [held, own].forEach((set) => set.add(cid.toString())),
        release: () => own.forEach((cid) => held.delete(cid)),
      }
    }
    const init = {
      chain: {
        get state() {
          return { height, mesh: valueOf('genesis') } as MeshState
        },
        get oldest() {
          return oldest
        },
        get gaps() {
          return gaps
        },
        get keep() {
          return keep
        },
        onFinal: (listener: (final: FinalEpoch, state: MeshState) => void) => {
          told.push(listener as () => void)
          return () => undefined
        },
        block: async (at: number) =>
          at >= oldest && at <= height && gaps.atOrAfter(at) === at ? blockAt(at) : undefined,
      },
      content: {
        put,
        yieldRoom() {},
        openToMesh() {},
        local: { hold, onUnpinned() {}, async discard() {}, async get() {} },
      },
      budgetBytes: Infinity,
      agreed: { epochs: () => [...pinned.keys()].map((cid) => ({ cid })), nameOf: (cid) => pinned.get(cid) },
      pins: {
        add: async (cid: string, { name }: { name: string }) => void pinned.set(cid, name),
        remove: async (cid: string) => {
          removed.push(pinned.get(cid)!)
          pinned.delete(cid)
        },
      },
      cell: {
        get isLeader() {
          return isLeader
        },
      },
      get spreadMs() {
        return spreadMs
      },
      log: Object.assign(() => undefined, { warn: (text: string) => warnings.push(text), debug: () => undefined }),
    }
    service = new EpochContent(init as unknown as EpochContentInit)
  })
  afterEach(() => service.stop())

  const final = (to: number) => {
    height = to
    for (const tell of told) tell()
  }
  const isStored = (at: number) => blocksOf(blockAt(at)).every(({ cid }) => stored.has(cid.toString()))

  it('has each epoch by the CIDs of its header and lists, held until they are pinned', async () => {
    await service.start()
    final(3)
    await until(() => isStored(3))
    expect([isStored(1), isStored(2), stored.size]).to.deep.equal([true, true, 10])
    expect(held).to.deep.equal(new Set(stored.keys()))
    expect(pinned.size).to.equal(0)
  })

  it('has its leader pin each whole segment under one root that is the same everywhere', async () => {
    await service.start()
    final(256)
    await until(() => pinned.size === 1)
    const headers = Array.from({ length: 256 }, (_, at) => blocksOf(blockAt(at + 1))[0].cid)
    const { cid, bytes: root } = rootOf(valueOf('genesis'), { from: 1, to: 256 }, headers)
    expect([...pinned]).to.deep.equal([[cid.toString(), 'epochs 1-256']])
    expect(stored.get(cid.toString())).to.deep.equal(root)
    const content = decode<{ epochs: CID[] }>(root)
    expect(content).to.deep.include({ v: 1, from: 1, to: 256 })
    expect(content.epochs.map(String)).to.deep.equal(headers.map(String))
  })

  inFull.it('leaves none out when many segments come at once', async () => {
    spreadMs = 3_600_000
    await service.start()
    final(8 * 256)
    await until(() => pinned.size === 8)
  })

  it('is no leader’s business elsewhere: it has the blocks and pins nothing', async () => {
    isLeader = false
    await service.start()
    final(256)
    await until(() => stored.size > 256 * 3)
    expect([pinned.size, isStored(256)]).to.deep.equal([0, true])
  })

  it('begins after a restart with the segment before the last, which may not be pinned yet', async () => {
    height = 700
    await service.start()
    await until(() => isStored(700))
    expect([isStored(256), isStored(257)]).to.deep.equal([false, true])
  })

  it('begins with the first segment that is kept whole', async () => {
    height = 700
    oldest = 300
    await service.start()
    await until(() => isStored(700))
    expect([isStored(512), isStored(513)]).to.deep.equal([false, true])
  })

  it('leaves a segment out when the store is full, and goes on with the next', async () => {
    await service.start()
    isFull = true
    final(2)
    await until(() => warnings.length > 0)
    isFull = false
    final(600)
    await until(() => isStored(600) && pinned.size > 0)
    expect([isStored(2), isStored(257), [...pinned.values()]]).to.deep.equal([false, true, ['epochs 257-512']])
    expect(held.has(blocksOf(blockAt(1))[0].cid.toString())).to.equal(false)
  })

  inFull.it('skips the heights that a recovery has skipped, and does not count them as kept epochs', async () => {
    keep = 600
    await service.start()
    final(300)
    await until(() => pinned.size === 1 && isStored(300))
    gaps = gaps.with({ after: 300, height: 10_200 })
    final(10_500)
    await until(() => pinned.size + removed.length === 2 && isStored(10_500))
    await service.stop()
    expect([[...pinned.values()], warnings]).to.deep.equal([['epochs 1-256', 'epochs 10241-10496'], []])
  })

  it('counts segments of 256 from height 1', () => {
    expect([1, 256, 257, 512, 513].map(segmentOf)).to.deep.equal([
      { from: 1, to: 256 },
      { from: 1, to: 256 },
      { from: 257, to: 512 },
      { from: 257, to: 512 },
      { from: 513, to: 768 },
    ])
  })
})
