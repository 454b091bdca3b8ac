import { expect } from 'chai'
import {
  applyEntry,
  CORE_COMMANDS,
  createCommandTable,
  initialState,
} from '../../../../../consensus/cell-state/index.ts'
import { COMMANDS, heads } from '../../../../../node/extras/files/hosting/commands.ts'
import { TenantEdit, headsOf, objectionTo } from '../../../../../node/extras/files/hosting/tenant-edit.ts'
import { steadyClock } from '../../../../../node/base/host/wall-clock.ts'
import { inFull } from '../../../../helpers/in-full.ts'

describe('the heads that a host accepts', function () {
  this.timeout(60_000)
  const key = new Uint8Array(32)
  const newest = { key: '00'.repeat(32), version: 'v', list: 2, listHash: 'second', sequence: 10, at: 0 }
  const objection = (lists: string[], sequence: number, own = key) =>
    objectionTo({ key: own, version: 'w', lists, sequence }, newest)

  it('include later ones, and any under a list that descends from its own', () => {
    expect(objection(['first', 'second'], 11)).to.equal(undefined)
    expect(objection(['first', 'second', 'third'], 3)).to.equal(undefined)
  })

  it('exclude an older head, an older or forked list, and another recovery key', () => {
    expect(objection(['first', 'second'], 9)).to.include('newer head')
    expect(objection(['first'], 99)).to.include('newer access list')
    expect(objection(['first', 'fork', 'third'], 99)).to.include('does not descend')
    expect(objection(['first', 'second'], 11, new Uint8Array(32).fill(1))).to.include('another recovery key')
  })

  inFull.it('do not grow beyond 2048 for one tenant, whose folders still get their newest', async () => {
    const table = createCommandTable<any>([...CORE_COMMANDS, ...COMMANDS])
    let state = initialState()
    const submit = async ({ type, ...fields }: any) => {
      const index = state.applied.index + 1
      const session = { client: 'c', opened: 0, sequence: index }
      const data = table.codec.encode({ v: table.versionOf(type), id: `c${index}`, session, time: 1, type, ...fields })
      const applied = applyEntry(state, { index, term: 1, kind: 'normal', data }, undefined, table)
      expect(applied.result).to.include({ ok: true })
      state = applied.state
    }
    const DAY_MS = 86_400_000
    const counts = { spaceBytes: 1, usedBytes: 0, roots: 0, retainMs: 30 * DAY_MS, endsAt: null, dueAt: null }
    const take = async (folders: number[], day: number) => {
      const edit = new TenantEdit(state.tree, 'alpha')
      edit.tenant ??= { ...counts, revision: '', added: '', freed: '' }
      const head = { key, version: `v${day}`, lists: ['first'], sequence: day }
      for (const folder of folders)
        edit.takeHead(
          `folder:${folder}`,
          head,
          steadyClock(() => day * DAY_MS),
        )
      await edit.propose({ submit } as any, 'self')
    }
    for (let from = 0; from < 2048; from += 64)
      await take(
        Array.from({ length: 64 }, (_, at) => from + at),
        1,
      )
    await take([0], 3)
    expect(heads.use(state.tree).keys).to.equal(2048)
    expect(headsOf(state.tree, 'alpha', 'folder:0').at(-1)![1].version).to.equal('v3')
  })
})
