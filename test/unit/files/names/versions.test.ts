import { expect } from 'chai'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { versionsOf } from '../../../../node/files/names/model.ts'
import { keepVersions, removeName, renameName, revertName, setName } from '../../../../node/files/names/routes.ts'
import { checkPins } from '../../../../node/files/pins/checks.ts'
import { NamesCell, NamesMember, askerOf } from '../../../helpers/content/names-cell.ts'
import { Crashed, Fuse } from '../../../helpers/storage/memory-sublevel.ts'
import { Dice } from '../../../simulation/dice.ts'
import { cidOf } from '../../consensus/cell-state/pins.ts'

const DAY_MS = 86_400_000

describe('the versions of a name', () => {
  let cell: NamesCell
  let member: NamesMember
  const numbers = (name: string) => Array.from(versionsOf(cell.tree, name), ({ number }) => number)
  const failure = (work: Promise<unknown>) => work.then(() => undefined).catch((error) => error)
  function add(name: string, content: number, { keep, expiresInSeconds = 'never' }: any = {}) {
    cell.stored.add(cidOf(content))
    return member.pins.add(cidOf(content), { expiresInSeconds, added: { name, keep } }, askerOf())
  }

  beforeEach(() => {
    cell = new NamesCell(new Dice(1))
    member = new NamesMember(cell, 'A')
  })

  it('all survive a rename, also neighbours with the same bytes', async () => {
    for (const content of [1, 2, 1]) await add('draft', content)
    await member.call(removeName, { name: 'draft', at: '2' })
    await member.call(renameName, { name: 'draft', to: 'final' })
    expect(numbers('final')).to.deep.equal([3, 1])
  })

  it('are not renamed onto another name whose version has the same time', async () => {
    await add('one', 1)
    await add('other', 2)
    expect(await failure(member.call(renameName, { name: 'one', to: 'other' }))).to.include({ code: 'E_NAME_CHANGED' })
    expect(pinOf(cell.tree, cidOf(1))).not.to.equal(undefined)
  })

  it('are renamed whole when an interrupted rename is repeated', async () => {
    for (let content = 1; content <= 66; content++) await add('old', content % 2)
    // The first kill hits the copying, and the second one the removal.
    for (const commands of [10, 55]) {
      const killed = new NamesMember(cell, 'B', new Fuse(commands, true))
      expect(await failure(killed.call(renameName, { name: 'old', to: 'new' }))).to.be.instanceOf(Crashed)
    }
    expect(numbers('old')).to.deep.equal([66, 1])
    await member.call(renameName, { name: 'old', to: 'new' })
    expect([numbers('old').length, numbers('new').length]).to.deep.equal([0, 66])
  })

  it('are pruned when a later one loses its expiry', async () => {
    await add('notes', 1, { keep: '1' })
    await add('notes', 2, { expiresInSeconds: 60 })
    await member.pins.add(cidOf(2), { expiresInSeconds: 'never' }, askerOf())
    await member.runTask('upkeep')
    expect(numbers('notes')).to.deep.equal([2])
  })

  it('are pruned by age behind a version whose time came from a clock that was ahead', async () => {
    for (const [at, days] of [-90, 400, -80, -70, -1].entries()) {
      const [cid, past] = [cidOf(at), { time: cell.now + days * DAY_MS }]
      await member.names.versions.add({
        name: 'log',
        cid,
        by: member.node.membership.self.peerId,
        terms: { mode: 'recursive' },
        past,
      })
    }
    await member.call(keepVersions, { name: 'log', keep: '30d' })
    expect(numbers('log')).to.deep.equal([5, 4])
  })

  it('can be given up as doctor says when the newest of a set name is lost', async () => {
    for (const cid of [1, 2].map(cidOf)) {
      cell.stored.add(cid)
      await member.call(setName, { name: 'site', cid })
    }
    const health = async () => ({
      failed: { count: 1, first: { cid: cidOf(2), reason: null } },
      underWay: { count: 0 },
    })
    const [{ remedy }] = await checkPins({
      pins: { health, deferred: { findings: async () => [] } },
      cellState: member,
    })
    expect(remedy).to.match(/name revert site.*pin rm \w+ --all-claims.*name rm site/)
    await member.call(revertName, { name: 'site' })
    await member.pins.remove(cidOf(2), askerOf(), { allClaims: true, dropsVersions: true })
    expect(numbers('site')).to.deep.equal([3, 1])
  })

  it('take over the claim of a note also if the name that was set apart is changed first', async () => {
    cell.isOutdated = true
    cell.stored.add(cidOf(1))
    await member.call(setName, { name: 'site', cid: cidOf(1) })
    for (const content of [1, 2]) await add('site', content)
    cell.isOutdated = false
    for (const name of ['added~site', 'site']) await member.call(removeName, { name })
    expect([1, 2].filter((content) => pinOf(cell.tree, cidOf(content)))).to.deep.equal([])
  })
})
