import { expect } from 'chai'
import {
  MAX_NAMES_BYTES as MAX_BYTES,
  MAX_LISTED as MAX_VERSIONS,
  agreedNames,
  type NameValue as Version,
} from '../../../../node/files/pins/marks/name-readers.ts'
import { NameState } from '../../../helpers/content/fake-names.ts'
import { peer } from '../../consensus/cell-state/cell.ts'

const [ONE, TWO] = [peer('one'), peer('two')]
const cidOf = (letter: string): string => `bafkrei${letter.repeat(51)}e`.slice(0, 58) + 'a'
const [A, B, C] = ['a', 'b', 'c'].map(cidOf) as [string, string, string]

class Cell extends NameState {
  set(name: string, cid: string, more: object = {}, time = 1000) {
    return this.run('name-set', { name, cid, by: ONE, ...more }, time)
  }

  versions(name: string): readonly Version[] | undefined {
    return agreedNames.get(this.state.tree, name)
  }
}

const OK = { ok: true }
const CHANGED = { ok: false, code: 'E_NAME_CHANGED' }

describe('names that a cell agrees on', () => {
  it('keep who set them and when, the newest first', () => {
    const cell = new Cell()
    expect(cell.set('site', A, { was: null }, 1000)).to.deep.equal(OK)
    expect(cell.set('site', B, { was: A, by: TWO }, 2000)).to.deep.equal(OK)
    expect(cell.set('site', B, {}, 3000), 'what stands there already').to.deep.equal(OK)
    expect(cell.versions('site')).to.deep.equal([
      [B, TWO, 2000],
      [A, ONE, 1000],
    ])
  })

  it('go to the first of two that set one at once', () => {
    const cell = new Cell()
    expect(cell.set('site', A, { was: null })).to.deep.equal(OK)
    expect(cell.set('site', B, { was: null, by: TWO })).to.deep.equal(CHANGED)
    expect(cell.set('site', B, { was: C, by: TWO })).to.deep.equal(CHANGED)
    expect(cell.versions('site')).to.deep.equal([[A, ONE, 1000]])
  })

  it('are removed without a trace in the state', () => {
    const cell = new Cell()
    cell.set('site', A)
    expect(cell.run('name-remove', { name: 'site', was: B })).to.deep.equal(CHANGED)
    expect(cell.run('name-remove', { name: 'site', was: A })).to.deep.equal(OK)
    expect(cell.run('name-remove', { name: 'site' })).to.deep.equal({ ok: false, code: 'E_NAME_UNKNOWN' })
    expect(agreedNames.use(cell.state.tree)).to.deep.equal({ keys: 0, bytes: 0 })
    expect([...agreedNames.keys(cell.state.tree)]).to.deep.equal([])
  })

  it('bring their past along, where the name is new', () => {
    const past = [
      [B, TWO, 20],
      [A, TWO, 10],
    ]
    const cell = new Cell()
    cell.set('site', B, { past })
    expect(cell.versions('site')).to.deep.equal(past)
    cell.set('site', A, { past: past.slice(1) })
    expect(cell.versions('site')?.[0]).to.deep.equal([A, ONE, 1000])
    expect(cell.versions('site')).to.have.length(3)
  })

  it('forget what is older than their newest versions', () => {
    const cell = new Cell()
    for (let turn = 0; turn <= MAX_VERSIONS; turn++) cell.set('site', turn % 2 === 0 ? A : B, {}, turn)
    expect(cell.versions('site')?.map(([, , time]) => time)).to.deep.equal([10, 9, 8, 7, 6, 5, 4, 3, 2, 1])
  })

  it('take no name or CID of another form', () => {
    const cell = new Cell()
    for (const name of ['', 'Site', 'a b', '-a', 'a/b', 'ä', 'x'.repeat(65)])
      expect(cell.run('name-set', { name, cid: A, by: ONE }), name).to.deep.include({ code: 'E_COMMAND_MALFORMED' })
    expect(cell.set('site', 'readme.md')).to.deep.include({ code: 'E_COMMAND_MALFORMED' })
    expect(agreedNames.use(cell.state.tree).keys).to.equal(0)
  })

  it('have room for a hundred thousand, whatever is kept of their past', () => {
    const name = 'x'.repeat(64)
    const cell = new Cell()
    cell.set(name, A)
    const { bytes } = agreedNames.use(cell.state.tree)
    expect(100_000 * bytes).to.be.below((3 * MAX_BYTES) / 4)
  })
})
