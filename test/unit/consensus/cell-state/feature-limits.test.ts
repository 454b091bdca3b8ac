import { expect } from 'chai'
import { z } from 'zod'
import {
  applyEntry,
  blocks,
  CORE_COMMANDS,
  createCommandTable,
  defineCommand,
  defineFeatureMap,
  initialState,
  MAX_BLOCK_BYTES,
  MAX_FEATURE_NODE_BYTES,
  root,
  set,
  get,
  EMPTY,
} from '../../../../consensus/cell-state/index.ts'
import { layerOf } from '../../../../consensus/cell-state/tree-node.ts'

const map = defineFeatureMap('big', z.string(), { maxKeys: 10_000, maxBytes: 33_554_432 })
const LARGE = 'x'.repeat(4090)
const FULL = { ok: false, code: 'E_FEATURE_FULL' }

/** It ignores the results of its writes, as some released commands do. */
const write = (since: number) =>
  defineCommand({
    type: `write-${since}`,
    since,
    schema: { entries: z.array(z.tuple([z.string(), z.string().nullable()])) },
    grows: 2,
    apply(draft, { entries }) {
      for (const [key, value] of entries) value === null ? map.delete(draft, key) : map.set(draft, key, value)
      return { ok: true }
    },
  })
const swap = defineCommand({
  type: 'swap',
  since: 5,
  schema: { text: z.string() },
  grows: 1,
  returns: z.string().nullable(),
  apply(draft, { text }) {
    const value = map.get(draft.tree, 'swapped') ?? null
    map.set(draft, 'swapped', text)
    return { ok: true, value }
  },
})
const table = createCommandTable([...CORE_COMMANDS, write(4), write(5), swap])

class Cell {
  state = initialState()

  run(type: string, fields: object, sequence = this.state.applied.index + 1) {
    const head = {
      v: table.versionOf(type),
      id: `c${sequence}`,
      session: { client: 'c', opened: 0, sequence },
      time: 1,
    }
    const data = table.codec.encode({ ...head, type, ...fields })
    const entry = { index: this.state.applied.index + 1, term: 1, kind: 'normal', data }
    const outcome = applyEntry(this.state, entry, undefined, table)
    this.state = outcome.state
    return outcome.result
  }

  write(key: string, value: string | null, since = 5) {
    return this.run(`write-${since}`, { entries: [[key, value]] })
  }

  get largestBlock(): number {
    return Math.max(...[...blocks(this.state.tree)].map(({ bytes }) => bytes.byteLength))
  }
}

/** Keys whose hashes put them into one layer of the tree, and so into one node. */
function chosenKeys(prefix: string, count: number, layer = 0): string[] {
  const keys: string[] = []
  for (let n = 0; keys.length < count; n++) if (layerOf(map.keyOf(prefix + n)) === layer) keys.push(prefix + n)
  return keys
}

describe('a feature map with chosen keys', () => {
  for (const layer of [0, 1]) {
    it(`refuses the writes that would make a node of layer ${layer} too large`, () => {
      const cell = new Cell()
      const keys = chosenKeys('k', 600, layer)
      const accepted = keys.filter((key) => cell.write(key, LARGE).ok)
      expect(accepted.length).to.be.within(370, 383)
      expect(cell.largestBlock).to.be.within(MAX_FEATURE_NODE_BYTES - 4200, MAX_FEATURE_NODE_BYTES + 100)
      expect([...map.keys(cell.state.tree)]).to.have.members(accepted)
      expect(cell.write(keys.at(-1), LARGE)).to.deep.equal(FULL)
      expect(cell.write(keys[0], null).ok).to.equal(true)
      expect(cell.write(keys.at(-1), LARGE).ok).to.equal(true)
    })
  }

  it('refuses to enlarge existing values beyond the limit', () => {
    const cell = new Cell()
    const keys = chosenKeys('k', 600)
    for (const key of keys) cell.write(key, '')
    expect(keys.map((key) => cell.write(key, LARGE)).at(-1)).to.deep.equal(FULL)
    expect(cell.largestBlock).to.be.below(MAX_BLOCK_BYTES)
  })

  it('undoes a command whose deletion would merge two large leaves, until their keys are deleted', () => {
    const cell = new Cell()
    const [separator] = chosenKeys('m', 1, 1)
    const left = chosenKeys('a', 300)
    for (const key of [separator, ...left, ...chosenKeys('z', 300)]) expect(cell.write(key, LARGE).ok).to.equal(true)
    const entries = [left[0], separator].map((key) => [key, null])
    expect(cell.run('write-5', { entries })).to.deep.equal(FULL)
    expect(map.get(cell.state.tree, left[0])).to.equal(LARGE)
    expect(map.use(cell.state.tree).keys).to.equal(601)
    for (const key of [...left, separator]) expect(cell.write(key, null).ok).to.equal(true)
  })

  it('lets a released command fill a node as far as released members can read it', () => {
    const cell = new Cell()
    for (const key of chosenKeys('k', 600)) cell.write(key, LARGE, 4)
    expect(cell.largestBlock).to.be.within(MAX_BLOCK_BYTES - 4200, MAX_BLOCK_BYTES + 100)
  })

  it('stays readable if other records push a node over the limit', () => {
    const keys = chosenKeys('k', 600).map(map.keyOf)
    const tree = keys.reduce((before, key) => set(before, key, new Uint8Array(4096)), EMPTY)
    root(tree)
    expect(get(tree, keys[0])).to.have.length(4096)
  })
})

describe('a command that returns a value', () => {
  it('gives a retry the same value without applying it again', () => {
    const cell = new Cell()
    expect(cell.run('swap', { text: 'one' })).to.deep.equal({ ok: true, value: null })
    expect(cell.run('swap', { text: 'two' })).to.deep.equal({ ok: true, value: 'one' })
    expect(cell.run('swap', { text: 'two' }, 2)).to.deep.equal({ ok: true, value: 'one' })
  })

  it('is undone if the value is too large to keep', () => {
    const cell = new Cell()
    cell.run('swap', { text: LARGE })
    expect(cell.run('swap', { text: 'two' })).to.deep.equal({ ok: false, code: 'E_COMMAND_MALFORMED' })
    expect(map.get(cell.state.tree, 'swapped')).to.equal(LARGE)
  })
})
