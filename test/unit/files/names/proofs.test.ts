import { expect } from 'chai'
import * as dagCbor from '@ipld/dag-cbor'
import { EMPTY, pathTo, root, set } from '../../../../consensus/cell-state/index.ts'
import { versionsIn } from '../../../../consensus/light/name-proof.ts'

const KEY = 'feature/names/site'
const CID = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'

/** What another cell has under a name, which may be anything. */
function read(value: unknown) {
  const tree = set(EMPTY, KEY, dagCbor.encode(value))
  return versionsIn(root(tree).bytes, 'site', pathTo(tree, KEY))
}

describe('what another cell says of its names', () => {
  it('is read where it is what a cell agrees on', () => {
    expect(read([[CID, 'one', 5]])).to.deep.equal([{ cid: CID, by: 'one', time: 5 }])
  })

  it('is refused where it could harm whoever prints or follows it', () => {
    const wrong = [
      [],
      {},
      'text',
      [[CID, 'one']],
      [['\u001b[2J', 'one', 5]],
      [['../../etc', 'one', 5]],
      [[CID, 'o\ne', 5]],
      [[CID, 'one', 9e15]],
      [[CID, 'one', -1]],
      Array.from({ length: 17 }, () => [CID, 'one', 5]),
    ]
    for (const value of wrong)
      expect(() => read(value), JSON.stringify(value))
        .to.throw()
        .with.property('code', 'E_LIGHT_FILE')
  })
})
