import { expect } from 'chai'
import { Draft } from '../../../../../consensus/cell-state/draft.ts'
import { initialState } from '../../../../../consensus/cell-state/index.ts'
import { runsAgents } from '../../../../../node/extras/compute/agents/config.ts'
import { heads, vaultKeys } from '../../../../../node/extras/compute/agents/records.ts'
import { restoredState } from '../../../../../node/ops/backup/state.ts'
import { backupOf } from '../../../../helpers/cell/backup-of.ts'

const NODE = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'

describe('the switch for agents', () => {
  it('follows that for jobs unless it is set', () => {
    expect(runsAgents({ agents: {}, jobs: { enabled: true } })).to.equal(true)
    expect(runsAgents({ agents: {}, jobs: { enabled: false } })).to.equal(false)
    expect(runsAgents({ agents: { enabled: true }, jobs: { enabled: false } })).to.equal(true)
    expect(runsAgents({ agents: { enabled: false }, jobs: { enabled: true } })).to.equal(false)
  })
})

describe('the agents of a backup', () => {
  it('are left out of a new mesh, which could never open their key', async () => {
    const draft = new Draft(initialState().tree, 1, 1)
    draft.room = 2
    vaultKeys.set(draft, 'key', new Uint8Array(80))
    heads.set(draft, 'counter', [0, 0, 0, 0])
    const kept = async (kind: string) => {
      const tree = await restoredState(backupOf(draft.tree), { kind, peerId: NODE }, true)
      return [vaultKeys, heads].map((map) => map.use(tree).keys)
    }
    expect(await kept('same')).to.deep.equal([1, 1])
    expect(await kept('new')).to.deep.equal([0, 0])
  })
})
