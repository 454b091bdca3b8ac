import assert from 'node:assert/strict'
import { CID } from 'multiformats/cid'
import { begin, hold } from '../../../../node/files/content/pins/index-transactions.ts'
import { Ledger } from '../../../../node/files/content/pins/ledger.ts'
import { ClaimEdit } from '../../../../node/files/pins/claims/claim-edit.ts'
import { pinChangesOf } from '../../../../node/files/pins/claims/claim-writer.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { peer } from '../../consensus/cell-state/cell.ts'
import { cellOf, cidOf, pin } from '../../consensus/cell-state/pins.ts'

describe('pins: invariants', () => {
  it('completes a pin with its first block only if that block is known to have no links', async () => {
    const [ledger, cid] = [new Ledger(new MemorySublevel()), CID.parse(cidOf(0))]
    await ledger.run((tx) => begin(tx, cid, 'recursive', 0))
    const complete = (cids?: CID[]) =>
      ledger.run((tx) => hold(tx, cid.bytes, [{ cid, bytes: 1, pinnedAt: 1, links: cids && { cids, depth: 1 } }], 9))
    for (const cids of [undefined, [CID.parse(cidOf(1))]]) await assert.rejects(complete(cids), { code: 'E_INVARIANT' })
    assert.partialDeepStrictEqual(await complete([]), { state: 'pinned', blocks: 1, links: 0 })
  })

  it('proposes no pin without a claim', () => {
    const replica = cellOf('AB')
    pin(replica, 0, {})
    const edit = new ClaimEdit(replica.tree)
    const claimed = edit.get(cidOf(0))!
    edit.put(cidOf(0), claimed)
    assert.equal(pinChangesOf(edit, peer('A'))[0].pin!.cid, cidOf(0))
    edit.put(cidOf(0), { ...claimed, claims: [] })
    assert.throws(() => pinChangesOf(edit, peer('A')), { code: 'E_INVARIANT' })
  })
})
