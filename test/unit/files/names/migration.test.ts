import { expect } from 'chai'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { versionsOf } from '../../../../node/files/names/model.ts'
import { removeName, setName } from '../../../../node/files/names/routes.ts'
import { wantedCopies } from '../../../../node/files/pins/index.ts'
import { askerOf, LIMITED, NamesCell, NamesMember } from '../../../helpers/content/names-cell.ts'
import { Dice } from '../../../simulation/dice.ts'
import { peer } from '../../consensus/cell-state/cell.ts'
import { cidOf } from '../../consensus/cell-state/pins.ts'

const HELD = { state: 'held', message: '', since: 0, provenAt: 0, fault: null }

describe('a cell in which a member still runs the last release', () => {
  let cell: NamesCell
  let member: NamesMember
  const changeCopy = (cid: string, change: unknown) =>
    cell.apply({ type: 'host-copy-set', key: `${cid}/beta`, change } as any)
  const atKeeper = () => Array.from(wantedCopies(cell.tree), ({ subject }) => subject)

  async function set(content: number, more = {}): Promise<void> {
    cell.stored.add(cidOf(content))
    await member.call(setName, { name: 'survey', cid: cidOf(content), ...more })
  }

  async function convert(): Promise<void> {
    cell.isOutdated = false
    await member.runTask('migration')
  }

  beforeEach(() => {
    cell = new NamesCell(new Dice(1))
    cell.isOutdated = true
    member = new NamesMember(cell, 'A')
    member.node.load = async () => ({
      publishingRisk: async () => undefined,
      want: async (cid) => changeCopy(cid, 'want'),
      place: async (cid) => changeCopy(cid, 'end'),
    })
  })

  it('ends a keeper’s copies of earlier values once it holds a later one, unless the owner has pinned them', async () => {
    await set(1, { with: ['beta'] })
    await member.pins.add(cidOf(1), {}, askerOf())
    for (const content of [2, 3, 4]) await set(content)
    expect(atKeeper()).to.have.members([1, 2, 3, 4].map((content) => cidOf(content)))
    changeCopy(cidOf(4), HELD)
    await set(5)
    expect(atKeeper()).to.have.members([1, 4, 5].map((content) => cidOf(content)))
    await convert()
    expect(versionsOf(cell.tree, 'survey').toArray()).to.have.length(5)
  })

  it('gives the owner the values that this member has pushed off the list of a name', async () => {
    for (let content = 1; content <= 10; content++) await set(content)
    cell.apply({ type: 'name-set', name: 'survey', cid: cidOf(11), by: peer('B'), was: cidOf(10) } as any)
    await convert()
    await member.call(removeName, { name: 'survey' })
    expect([1, 2].map((content) => pinOf(cell.tree, cidOf(content)) !== undefined)).to.deep.equal([true, false])
    await member.pins.remove(cidOf(1), askerOf())
    expect(pinOf(cell.tree, cidOf(1))).to.equal(undefined)
  })

  it('labels the file of a limited member that becomes no version of its name', async () => {
    for (const [content, asker] of [askerOf(), askerOf(LIMITED)].entries()) {
      cell.stored.add(cidOf(content))
      await member.pins.add(cidOf(content), { fileName: 'notes.txt' }, asker)
      cell.now += 1000
    }
    await convert()
    expect(Array.from(versionsOf(cell.tree, 'notes.txt'), ({ cid }) => cid)).to.deep.equal([cidOf(0)])
    expect([0, 1].map((content) => pinOf(cell.tree, cidOf(content))!.name)).to.deep.equal(['', 'notes.txt'])
  })
})
