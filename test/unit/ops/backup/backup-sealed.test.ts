import { expect } from 'chai'
import { Draft } from '../../../../consensus/cell-state/draft.ts'
import { initialState } from '../../../../consensus/cell-state/index.ts'
import { alertMap } from '../../../../node/extras/ops/watch/commands.ts'
import { loadRescue } from '../../../../node/base/host/rescue.ts'
import { notesOnSealed, restoredState } from '../../../../node/ops/backup/state.ts'
import { backupOf } from '../../../helpers/cell/backup-of.ts'
import { channelMap } from '../../../../node/extras/ops/channels/commands.ts'
import { secrets } from '../../../../node/mesh/cell/index.ts'
import { BOX_BYTES } from '../../../../node/mesh/cell/secret-box.ts'

const MEMBER = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'
const OTHER = '12D3KooWLfA61RpzTzCfiEopmjTQj5eg3mMiSF3i6DtS65nC2w3b'

async function restored(kind: string, peerId: string) {
  const draft = new Draft(initialState().tree, 1, 1)
  draft.room = 5
  secrets.set(draft, MEMBER, new Uint8Array(BOX_BYTES))
  channelMap.set(draft, 'ops', '{}')
  for (const key of ['silence/lag', 'to/all', 'told/pin-copies']) alertMap.set(draft, key, '{}')
  const tree = await restoredState(backupOf(draft.tree), { kind, peerId }, true)
  const keys = [secrets, channelMap, alertMap].flatMap((map) => [...map.keys(tree)])
  return { keys, notes: [...notesOnSealed(draft.tree, { kind, peerId }, await loadRescue())].join('\n') }
}

describe('the channels of a backup', () => {
  it('stay with a node that can decrypt them', async () => {
    const keys = [MEMBER, 'ops', 'silence/lag', 'to/all', 'told/pin-copies']
    for (const kind of ['same', 'member']) expect(await restored(kind, MEMBER)).to.deep.equal({ keys, notes: '' })
  })

  it('are left out of a new mesh, and are named', async () => {
    const { keys, notes } = await restored('new', OTHER)
    expect(keys).to.deep.equal(['silence/lag', 'to/all'])
    expect(notes).to.contain('`kairos channel add`: ops.')
  })

  it('are left out on a member that joined after the backup', async () => {
    const { keys, notes } = await restored('member', OTHER)
    expect(keys).to.deep.equal(['silence/lag', 'to/all'])
    expect(notes).to.contain('did not have the keys').and.contain(': ops.')
  })
})
