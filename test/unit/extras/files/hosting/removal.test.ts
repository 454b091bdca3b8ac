import { expect } from 'chai'
import { steadyClock } from '../../../../../node/base/host/wall-clock.ts'
import { COMMANDS, tenants as tenantMap } from '../../../../../node/extras/files/hosting/commands.ts'
import { Tenants } from '../../../../../node/extras/files/hosting/tenants.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import { PinnedState } from '../../../../helpers/sensing/pinned-state.ts'

const LOST = 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'
const SELF = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'
const { signal } = new AbortController()

/** The host holds one root of the tenant alpha, whose block is lost. A search for it never ends. */
async function openHost() {
  const cell: any = Object.assign(new PinnedState(SELF, COMMANDS, () => 1000), { isLeader: true })
  const search = Promise.withResolvers<void>()
  const get = (_cid, ended) => {
    search.resolve()
    return unlessAborted(new Promise(() => {}), ended)
  }
  const node: any = {
    membership: { self: { peerId: SELF, cell: 'beta' } },
    clock: steadyClock(() => 1000),
    content: { fetching: () => get },
    store: () => ({ getSync() {}, async batch() {}, async del() {}, async *entries() {} }),
  }
  const tenants = new Tenants(node, cell)
  await tenants.edit('alpha', (edit) => {
    const counts = { spaceBytes: 1000, usedBytes: 0, roots: 0, retainMs: 60_000, endsAt: null, dueAt: 0 }
    edit.tenant = { ...counts, revision: '', added: 'a', freed: 'f' }
    edit.hold('pin', LOST, SELF)
  })
  return { cell, tenants, isSearching: search.promise }
}

describe('the removal of a tenant, while its count searches for a lost block', () => {
  it('starts the retention time at once', async () => {
    const { tenants, isSearching } = await openHost()
    void tenants.sweep(signal)
    await isSearching
    expect(await tenants.remove('alpha', false, signal)).to.include({ roots: 1, ends: '1970-01-01T00:01:01.000Z' })
  })

  it('ends the search with --now, and drops the roots', async () => {
    const { cell, tenants, isSearching } = await openHost()
    const sweep = tenants.sweep(signal).catch((error) => error.code)
    await isSearching
    expect(await tenants.remove('alpha', true, signal)).to.include({ roots: 0 })
    expect([tenantMap.get(cell.tree, 'alpha'), await sweep]).to.deep.equal([undefined, 'E_HOST_DENIED'])
  })
})
