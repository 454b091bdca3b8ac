import { expect } from 'chai'
import { FormerOperators } from '../../../node/mesh/membership/roster/former-operators.ts'

const DAY_MS = 86_400_000
const keyOf = (cell: string) => new Uint8Array(32).fill(cell.charCodeAt(0))
const genesis = { operators: [{ cell: 'alpha', members: [] }] }

function epoch(height: number, cells: string[], voting = cells, time = 1000 * height) {
  const validators = voting.map((cell) => ({ key: keyOf(cell), power: 1 }))
  return { height, time, operators: cells.map((cell) => ({ cell, members: [keyOf(cell)] })), validators }
}

async function open(stored = new Map(), joinedAt = 0) {
  const store = { get: async (key) => stored.get(key), put: async (key, value) => void stored.set(key, value) }
  const former = new FormerOperators({ store, genesis, self: { cell: 'alpha' }, joinedAt, fatal: expect.fail })
  await former.load()
  return former
}

/** Each cell has invited the next one. The last node has the given role. */
function bars(former: FormerOperators, cells: string[], role = 'full'): boolean {
  const chain = cells.map((cell, at) => ({ cell, role: at === cells.length - 1 ? role : 'full', issued: 500 }))
  return former.bars(chain.at(-1)!, () => chain)
}

describe('former operators', () => {
  it('are barred once their validators have handed over, with the cells that they have invited', async () => {
    const former = await open()
    former.note(epoch(1, ['alpha', 'beta']))
    former.note(epoch(2, ['alpha'], ['alpha', 'beta']))
    expect(bars(former, ['alpha', 'beta'])).to.equal(false)
    former.note(epoch(3, ['alpha']))
    expect(former.list()).to.deep.equal([{ cell: 'beta', height: 3 }])
    expect(bars(former, ['alpha', 'beta', 'beta'], 'light')).to.equal(true)
    expect(bars(former, ['alpha', 'beta', 'guest'], 'light')).to.equal(true)
    expect(bars(former, ['alpha', 'guest'], 'light')).to.equal(false)
    former.note(epoch(4, ['alpha', 'beta']))
    expect(bars(former, ['alpha', 'beta', 'guest'], 'light')).to.equal(false)
  })

  it('are noticed after a restart that skips epochs, and not in earlier epochs that are read again', async () => {
    const stored = new Map()
    ;(await open(stored)).note(epoch(5, ['alpha', 'beta']))
    const former = await open(stored)
    former.note(epoch(2, ['alpha']))
    expect(former.has('beta')).to.equal(false)
    former.note(epoch(90, ['alpha']))
    expect((await open(stored)).has('beta')).to.equal(true)
  })

  it('are barred by a node that has never seen their seat, unless they may be newcomers', async () => {
    const [early, late] = [await open(), await open(new Map(), 700)]
    for (const former of [early, late]) former.note(epoch(9, ['alpha']))
    expect([early, late].map((former) => bars(former, ['alpha', 'beta']))).to.deep.equal([false, true])
    early.note(epoch(10, ['alpha'], ['alpha'], 2 * DAY_MS))
    expect(bars(early, ['alpha', 'beta'])).to.equal(true)
    expect(bars(early, ['alpha', 'guest'], 'light')).to.equal(false)
  })
})
