import { expect } from 'chai'
import { z } from 'zod'
import {
  applyEntry,
  commandCodec,
  CORE_COMMANDS,
  createCommandTable,
  defineCommand,
  defineFeatureMap,
  initialState,
  root,
  stateOf,
  type State,
} from '../../../../consensus/cell-state/index.ts'
import { commandOf } from './cell.ts'

const notes = defineFeatureMap('notes', z.string().max(20), { maxKeys: 3, maxBytes: 40 })
const text = z.string().nullable()
const setNotes = defineCommand({
  type: 'notes-set',
  since: 3,
  schema: { notes: z.record(z.string(), text) },
  grows: 2,
  apply(draft, { notes: asked }) {
    for (const [key, value] of Object.entries(asked)) {
      const result = value === null ? notes.delete(draft, key) : notes.set(draft, key, value)
      if (result?.ok === false) return result
    }
    return { ok: true }
  },
})
const table = createCommandTable([...CORE_COMMANDS, setNotes])

/** A cell whose release has notes. */
class Cell {
  state: State = initialState()

  run(asked: Record<string, string | null>) {
    const index = this.state.applied.index + 1
    const head = { v: 3, id: `c${index}`, session: { client: 'c', opened: 0, sequence: index }, time: 1 }
    const data = table.codec.encode({ ...head, type: 'notes-set', notes: asked })
    const outcome = applyEntry(this.state, { index, term: 1, kind: 'normal', data }, undefined, table)
    this.state = outcome.state
    return outcome.result
  }

  get notes() {
    return Object.fromEntries(notes.entries(this.state.tree))
  }
}

const FULL = { ok: false, code: 'E_FEATURE_FULL' }

describe('commands that a feature brings', () => {
  it('are agreed on beside those of every cell, and kept in the state', () => {
    const cell = new Cell()
    expect(cell.run({ b: 'two', a: 'one' })).to.deep.equal({ ok: true })
    expect(cell.notes).to.deep.equal({ a: 'one', b: 'two' })
    expect(notes.get(stateOf(cell.state.tree).tree, 'b')).to.equal('two')
    expect([...notes.entries(cell.state.tree, 'a')]).to.deep.equal([['b', 'two']])
    expect([table.versionOf('notes-set'), table.versionOf('label-set')]).to.deep.equal([3, 1])
  })

  it('that took back all that they had agreed on leave the root as if they had never been', () => {
    const [one, other] = [new Cell(), new Cell()]
    one.run({ a: 'one' })
    one.run({ a: null })
    other.run({})
    other.run({})
    expect(root(one.state.tree).toString()).to.equal(root(other.state.tree).toString())
  })

  it('get so many keys and bytes, and no more of them at once than the command says', () => {
    const cell = new Cell()
    expect(cell.run({ a: '1', b: '2', c: '3' }), 'more than it grows').to.deep.equal(FULL)
    expect(cell.run({ a: '4', b: '5', c: '6' }), 'two are there').to.deep.equal({ ok: true })
    expect(cell.run({ d: '7' }), 'keys').to.deep.equal(FULL)
    expect(cell.run({ a: null, d: '7' })).to.deep.equal({ ok: true })
    expect(cell.run({ d: 'x'.repeat(20) })).to.deep.equal({ ok: true })
    expect(cell.run({ c: 'x'.repeat(20) }), 'bytes').to.deep.equal(FULL)
    expect(cell.notes).to.deep.equal({ b: '5', c: '6', d: 'x'.repeat(20) })
  })

  it('write nothing that could not be read again', () => {
    const cell = new Cell()
    for (const wrong of [{ 'a b': '1' }, { '': '1' }, { a: 'x'.repeat(21) }])
      expect(cell.run(wrong)).to.deep.equal({ ok: false, code: 'E_COMMAND_MALFORMED' })
    expect(cell.notes).to.deep.equal({})
  })

  it('stop a member of an earlier release, which cannot know what they do', () => {
    const later = createCommandTable([...CORE_COMMANDS, { ...setNotes, since: 99 }])
    expect(later.version).to.equal(99)
    const head = { v: 99, id: 'c', session: { client: 'c', opened: 0, sequence: 1 }, time: 1 }
    const data = later.codec.encode({ ...head, type: 'notes-set', notes: {} })
    expect(applyEntry(initialState(), { index: 1, term: 1, kind: 'normal', data }).halt).to.equal('E_COMMAND_VERSION')
  })

  it('do not change what the commands of every cell are', () => {
    const noop = commandOf({ type: 'noop' })
    expect(table.codec.encode(noop)).to.deep.equal(commandCodec.encode(noop))
  })

  it('are refused where the table is made when they could not work', () => {
    const wrong = (changes: object) => () => createCommandTable([...CORE_COMMANDS, { ...setNotes, ...changes }])
    expect(wrong({ type: 'noop' })).to.throw(/two commands/)
    expect(wrong({ type: 'Notes' })).to.throw(/not a name/)
    expect(wrong({ since: 0 })).to.throw(/since/)
    expect(wrong({ grows: 129 })).to.throw(/grows/)
    expect(wrong({ schema: { time: text } })).to.throw(/field time/)
    expect(() => defineFeatureMap('notes/x', text, { maxKeys: 1, maxBytes: 1 })).to.throw(/not a name/)
    expect(() => defineFeatureMap('notes', text, { maxKeys: 1e6, maxBytes: 1 })).to.throw(/at most/)
    expect(() => table.versionOf('other')).to.throw(/no command other/)
  })
})
