import { expect } from 'chai'
import { pins, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { CellState } from '../../../../node/mesh/cell/types.ts'
import { follows } from '../../../../node/files/pins/follow-commands.ts'
import { Follower } from '../../../../node/files/names/follower.ts'
import type { PinStatusDocument } from '../../../../node/files/pins/schemas.ts'
import type { Log } from '../../../../node/base/telemetry/log.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { NameState } from '../../../helpers/content/fake-names.ts'
import { NEVER, rawBlock } from '../../../helpers/content/pin-fixtures.ts'
import { peer } from '../../consensus/cell-state/cell.ts'

const ONE = peer('one')
const [V1, V2, V3] = ['1', '2', '3'].map((text) => rawBlock(text).cid.toString()) as [string, string, string]

/** A cell of one that follows names; `held` are the CIDs that its member has whole. */
class Following {
  readonly names = new NameState()
  readonly held = new Set<string>()
  readonly follower: Follower
  newest: string | undefined = V1
  /** A name that leads to what nobody has, so that there is no answer. */
  silent: string | undefined

  constructor() {
    this.run({ type: 'member-join', peerId: ONE, incarnation: new Uint8Array(16).fill(1) })
    const cell = {
      isLeader: true,
      submit: async (request: { type: string }) => this.run(request),
    } as unknown as CellState
    Object.defineProperty(cell, 'tree', { get: () => this.tree })
    const status = async (cid: string) => {
      const copies = [{ status: this.held.has(cid) ? 'pinned' : 'pinning' }]
      return { cid, pinned: Number(this.held.has(cid)), replicationMin: 1, copies } as unknown as PinStatusDocument
    }
    const log = {
      debug: (text: string, fields: object) => this.silent ?? expect.fail(`${text} ${JSON.stringify(fields)}`),
    }
    const newest = async (name: string, signal: AbortSignal): Promise<string | undefined> => {
      if (name === this.silent) await new Promise((_, reject) => signal.addEventListener('abort', reject))
      return this.newest
    }
    this.follower = new Follower({ cell, self: ONE, pins: { status }, newest, log: log as unknown as Log })
  }

  get tree(): Tree {
    return this.names.state.tree
  }

  get pinned(): string[] {
    return [...pins(this.tree)].map(({ cid }) => cid).sort()
  }

  run({ type, ...fields }: { type: string; [field: string]: unknown }): { ok: true } {
    const result = this.names.run(type, fields)
    if (result?.ok !== true) throw new CodedError(result?.code ?? 'E_NOTHING', type)
    return { ok: true }
  }

  pin(cid: string): void {
    this.run({ type: 'pin-set', pins: [{ cid, owner: ONE }] })
    this.held.add(cid)
  }

  follow(name: string, held: string, isOurs = true): void {
    this.run({ type: 'name-follow', name, held, isOurs, next: null })
  }

  async steps(count: number): Promise<void> {
    for (let step = 0; step < count; step++) await this.follower.run(NEVER)
  }
}

const sorted = (...cids: string[]): string[] => cids.sort()

describe('a pin that follows its name', () => {
  let cell: Following
  beforeEach(() => {
    cell = new Following()
    cell.pin(V1)
    cell.follow('model', V1)
  })

  it('keeps the version before until the newest is held', async () => {
    await cell.steps(2)
    expect(cell.pinned).to.deep.equal([V1])
    cell.newest = V2
    await cell.steps(3)
    expect(cell.pinned, 'while it comes').to.deep.equal(sorted(V1, V2))
    cell.held.add(V2)
    await cell.steps(1)
    expect(cell.pinned).to.deep.equal([V2])
  })

  it('does not wait for another whose content nobody has', async () => {
    cell.follow('first', V1)
    cell.silent = 'first'
    cell.newest = V2
    await cell.follower.run(NEVER, 10)
    expect(follows.get(cell.tree, 'model')).to.include({ next: V2 })
  })

  it('skips a version that was never held', async () => {
    cell.newest = V2
    await cell.steps(2)
    cell.newest = V3
    await cell.steps(2)
    expect(cell.pinned).to.deep.equal(sorted(V1, V3))
    cell.newest = V1
    await cell.steps(1)
    expect(cell.pinned).to.deep.equal([V1])
  })

  it('leaves alone what somebody has pinned by himself', async () => {
    cell.pin(V2)
    cell.newest = V2
    await cell.steps(1)
    expect(cell.pinned).to.deep.equal([V2])
    cell.newest = V3
    cell.held.add(V3)
    await cell.steps(2)
    expect(cell.pinned).to.deep.equal(sorted(V2, V3))
  })

  it('stays for another name that needs it', async () => {
    cell.follow('latest', V1)
    cell.run({ type: 'name-unfollow', name: 'model' })
    expect(cell.pinned).to.deep.equal([V1])
    cell.run({ type: 'name-unfollow', name: 'latest' })
    expect(cell.pinned).to.deep.equal([])
  })

  it('keeps the last version of a name that is removed, and ends when that is unpinned', async () => {
    cell.newest = undefined
    await cell.steps(1)
    expect(cell.pinned).to.deep.equal([V1])
    cell.run({ type: 'pin-unset', cid: V1 })
    await cell.steps(1)
    expect([...follows.entries(cell.tree)]).to.deep.equal([])
  })
})
