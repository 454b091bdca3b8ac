import { expect } from 'chai'
import * as fc from 'fast-check'
import { EMPTY, pathTo, root, set, type Tree } from '../../../../consensus/cell-state/index.ts'
import { entryIn } from '../../../../consensus/light/state-entry.ts'
import { SEED } from '../../../helpers/seeds.ts'

const key = fc.stringMatching(/^[a-h]{1,4}$/)

function treeOf(keys: readonly string[]): Tree {
  return keys.reduce((tree, each) => set(tree, each, Buffer.from(`of ${each}`)), EMPTY)
}

/** What a path says, or the code of the refusal. */
function said(tree: Tree, asked: string, path: readonly Uint8Array[]): string | undefined {
  try {
    const value = entryIn(root(tree).bytes, asked, path)
    return value && Buffer.from(value).toString()
  } catch (error) {
    return (error as { code: string }).code
  }
}

describe('an entry of a state that is proved by its root', () => {
  it('is what the state has, or is proved not to be there', async () => {
    await fc.assert(
      fc.property(fc.uniqueArray(key, { minLength: 1, maxLength: 300 }), key, (keys, asked) => {
        const tree = treeOf(keys)
        expect(said(tree, asked, pathTo(tree, asked))).to.equal(keys.includes(asked) ? `of ${asked}` : undefined)
      }),
      { seed: SEED, numRuns: 100 },
    )
  })

  it('is refused where a block is another, is missing or is one too many', () => {
    const keys = Array.from({ length: 2000 }, (_, at) => `key-${at}`)
    const tree = treeOf(keys)
    const asked = keys.find((each) => pathTo(tree, each).length > 2)!
    const path = pathTo(tree, asked)
    const other = pathTo(set(tree, asked, Buffer.from('another')), asked)
    for (const wrong of [other, path.slice(0, -1), path.slice(1), [...path, path.at(-1)!], []])
      expect(said(tree, asked, wrong)).to.equal('E_LIGHT_PATH')
    expect(said(tree, 'no-key', path), 'a path to another key').to.equal('E_LIGHT_PATH')
    expect(said(tree, asked, path)).to.equal(`of ${asked}`)
  })
})
