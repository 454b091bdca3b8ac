import { expect } from 'chai'
import { Draft } from '../../../../consensus/cell-state/draft.ts'
import { requireVersion, type Tree } from '../../../../consensus/cell-state/index.ts'
import { CellAdmin } from '../../../../node/mesh/cell/admin.ts'
import { Replica } from '../../consensus/cell-state/cell.ts'

const FOUNDER = '12D3KooWCfN1S8qqD4Mt99xvAGRRAsriBmGP8wBpRG5fiZWgSfTR'

function edited(edit: (draft: Draft) => unknown): Tree {
  const replica = new Replica()
  replica.command({ type: 'member-join', peerId: FOUNDER, incarnation: new Uint8Array(16) })
  const draft = Object.assign(new Draft(replica.tree, 2, 0), { room: 8 })
  edit(draft)
  return draft.tree
}

/** What a cell with this state answers to nodes that know the versions 10 and 11 of the commands. */
function admissions(tree: Tree): Promise<string[]> {
  const admit = (commands: string) =>
    new CellAdmin({
      machine: { tree },
      membership: { member: () => undefined },
      headsOf: () => ({ commands }),
      running: () => ({ commands: { submit: async () => ({ raftId: 2 }) } }),
    })
      .admit('joiner', new Uint8Array(16))
      .then(() => 'admitted')
      .catch(({ code }) => code)
  return Promise.all(['11', '12'].map(admit))
}

describe('a cell whose state needs a version of the commands', () => {
  const needing = (version: number) => edited((draft) => requireVersion(draft, version))

  it('admits only the nodes that know that version', async () => {
    expect(await admissions(needing(11))).to.deep.equal(['admitted', 'admitted'])
    expect(await admissions(needing(12))).to.deep.equal(['E_MEMBER_OUTDATED', 'admitted'])
  })
})
