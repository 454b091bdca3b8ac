import { expect } from 'chai'
import { deriveProvable, proofOf, type Provable } from '../../../../consensus/cell-state/proof-tree.ts'
import { del, EMPTY, get, root, set, withoutAnnex, type Tree } from '../../../../consensus/cell-state/tree.ts'
import { entryIn } from '../../../../consensus/light/state-entry.ts'

const PREFIXES = [
  'feature/names/',
  'feature/readings/',
  'feature/kv-shared/',
  'roster/',
  'pin/',
  'feature/other/',
  '~kv/',
]
const NAME = 'feature/names/n7'

function derive(state: Tree, before?: Provable): Provable & { steps: number } {
  const deriving = deriveProvable(withoutAnnex(state), before)
  for (let steps = 0; ; steps++) {
    const step = deriving.next()
    if (step.done) return { ...step.value, steps }
  }
}

describe('the tree of proofs', () => {
  let plain = set(EMPTY, '~', Buffer.of(1))
  for (const prefix of PREFIXES)
    for (let at = 0; at < 300; at++) plain = set(plain, `${prefix}n${at}`, Buffer.from(`value of ${prefix}n${at}.`))
  const state = set(plain, 'meta/proof-secret', Buffer.alloc(32, 7))
  const provable = derive(state)
  const top = root(provable.tree).bytes

  it('proves an entry, and shows no other one that is private', () => {
    for (const key of PREFIXES.slice(0, 4).flatMap((prefix) => [`${prefix}n0`, `${prefix}n99`])) {
      const path = proofOf(provable, key)
      expect(Buffer.from(entryIn(top, key, path)!)).to.deep.equal(get(state, key))
      const shown = Buffer.concat(path).toString('latin1').replaceAll(key, '')
      expect(shown).not.to.match(/names\/|readings\/|pin\/|other\/|meta\/|~kv/)
    }
  })

  it('gives the same blocks for a hidden entry as for a missing one', () => {
    const hidden = proofOf(provable, NAME, { isHidden: true })
    expect(hidden).to.deep.equal(proofOf(provable, 'feature/names/missing'))
    expect(entryIn(top, NAME, hidden)).to.equal(undefined)
  })

  it('takes no opening of another entry, and none with another value', () => {
    const path = proofOf(provable, NAME)
    expect(() => entryIn(top, 'feature/names/n8', path)).to.throw('a different entry')
    const forged = Uint8Array.of(...path.at(-1)!.slice(0, -1), 0)
    expect(() => entryIn(top, NAME, [...path.slice(0, -1), forged])).to.throw()
  })

  it('is the same whichever state it is derived from, and costs only what has changed', () => {
    let [next, before] = [state, provable]
    for (let turn = 0; turn < 60; turn++) {
      const key = `${PREFIXES[turn % PREFIXES.length]}n${(turn * 37) % 400}`
      next = turn % 3 === 0 ? del(next, key) : set(next, key, Buffer.of(turn))
      before = derive(next, before)
      expect(before.steps).to.be.below(60)
    }
    expect(`${root(before.tree)}`).to.equal(`${root(derive(next).tree)}`)
    expect(`${root(derive(state, before).tree)}`).to.equal(`${root(provable.tree)}`)
  })

  it('is the state itself in a cell without a secret, whose proofs still verify', () => {
    const path = proofOf(derive(plain), NAME)
    expect(Buffer.from(entryIn(root(plain).bytes, NAME, path)!)).to.deep.equal(get(plain, NAME))
  })
})
