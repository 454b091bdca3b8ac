import { expect } from 'chai'
import { MAX_ENTRIES, pinOf, size, storedClaims } from '../../../../consensus/cell-state/index.ts'
import { Draft } from '../../../../consensus/cell-state/draft.ts'
import { COMMANDS } from '../../../helpers/cell/agreed-commands.ts'
import { editClaims } from '../../../../node/files/pins/claims/claim-writer.ts'
import { Commands } from '../../../../node/mesh/cell/commands.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { peer } from '../../consensus/cell-state/cell.ts'
import { cellOf, cidOf } from '../../consensus/cell-state/pins.ts'

const RELEASED_LIMIT = 1_179_648

/** A cell of one with the real commands. */
class Cell {
  readonly replica = Object.assign(cellOf('A'), { table: COMMANDS })
  readonly proposed: string[] = []
  /** The version of the commands that the oldest member knows. */
  oldest = 6
  readonly #commands = new Commands(this, () => {}, COMMANDS, {
    require: async (version) => {
      if (version > this.oldest) throw new CodedError('E_MEMBER_OUTDATED', 'b is old', { hint: 'start b anew' })
    },
  })

  get tree() {
    return this.replica.tree
  }

  get applied() {
    return this.replica.state.applied.index
  }

  async read() {}

  async propose(_id, command) {
    this.proposed.push(COMMANDS.codec.decode(command).type)
    return this.replica.apply(command)
  }

  submit(request) {
    return this.#commands.submit(request)
  }

  /** @returns the refusal, if any */
  pin(number: number) {
    const added = this.submit({ type: 'pin-set', pins: [{ cid: cidOf(number), owner: peer('A') }] })
    return added.then(() => undefined).catch((error) => error)
  }
}

describe('cell: a full state', () => {
  const real = Object.getOwnPropertyDescriptor(Draft.prototype, 'size')
  /** Counts the state as if it had so many more entries. */
  const fill = (entries: number) =>
    Object.defineProperty(Draft.prototype, 'size', {
      get() {
        return size(this.tree) + entries
      },
    })
  afterEach(() => void Object.defineProperty(Draft.prototype, 'size', real))

  it('raises its limit only when it is reached, and then takes ten million pins', async () => {
    const cell = new Cell()
    fill(RELEASED_LIMIT - 100)
    await cell.pin(1)
    expect(cell.proposed).to.deep.equal(['pin-set'])
    fill(RELEASED_LIMIT)
    expect(await cell.pin(2)).to.equal(undefined)
    fill(10_000_000)
    expect(await cell.pin(3)).to.equal(undefined)
    expect(cell.proposed).to.deep.equal(['pin-set', 'pin-set', 'state-limit-raise', 'pin-set', 'pin-set'])
  })

  it('refuses pins at the raised limit, but still removes pins and ends one claim of several', async () => {
    const cell = new Cell()
    const cid = cidOf(2)
    const claims = ['owner', 'api:a', 'api:b', 'api:c'].map((by) => ({ by, mode: 'recursive' }))
    const pinned = { name: '', metadata: {}, origins: [], priority: 0 }
    const claim = (count: number) =>
      editClaims({ cell, self: peer('A') }, (edit) => edit.pins.set(cid, { ...pinned, claims: claims.slice(0, count) }))
    await cell.pin(1)
    await claim(3)
    fill(MAX_ENTRIES)
    expect(await cell.pin(3)).to.include({ code: 'E_STATE_FULL' })
    expect(await claim(4).catch((error) => error)).to.include({ code: 'E_STATE_FULL' })
    expect(storedClaims(cell.tree, pinOf(cell.tree, cid))).to.have.length(3)
    await claim(2)
    expect(storedClaims(cell.tree, pinOf(cell.tree, cid))).to.have.length(2)
    await cell.submit({ type: 'pin-unset', cid: cidOf(1) })
    expect(pinOf(cell.tree, cidOf(1))).to.equal(undefined)
    expect(cell.proposed.filter((type) => type === 'state-limit-raise')).to.have.length(1)
  })
})
