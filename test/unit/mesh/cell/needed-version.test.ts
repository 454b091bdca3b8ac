import { expect } from 'chai'
import { Draft } from '../../../../consensus/cell-state/draft.ts'
import { limitRaise, type Tree } from '../../../../consensus/cell-state/index.ts'
import { writeBox } from '../../../../node/compute/agents/parts.ts'
import { data } from '../../../../node/compute/agents/records.ts'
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

/** What a cell with this state answers to nodes that know the versions 5 and 6 of the commands. */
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
  return Promise.all(['5', '6'].map(admit))
}

describe('a cell whose state an earlier release would misread', () => {
  const withBox = (bytes: number) => edited((draft) => writeBox(draft, data, 'agent/key', new Uint8Array(bytes)))

  it('refuses that release once an agent has a value in several parts', async () => {
    expect(await admissions(withBox(4000))).to.deep.equal(['admitted', 'admitted'])
    expect(await admissions(withBox(5000))).to.deep.equal(['E_MEMBER_OUTDATED', 'admitted'])
  })

  it('refuses that release once the limit of entries is raised', async () => {
    const tree = edited((draft) => limitRaise.apply(draft, {}))
    expect(await admissions(tree)).to.deep.equal(['E_MEMBER_OUTDATED', 'admitted'])
  })
})
