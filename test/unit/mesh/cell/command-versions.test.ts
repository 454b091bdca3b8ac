import { expect } from 'chai'
import { z } from 'zod'
import { CORE_COMMANDS, createCommandTable, defineCommand, requestOf } from '../../../../consensus/cell-state/index.ts'
import { Commands } from '../../../../node/mesh/cell/commands.ts'
import {
  announcedHeads,
  CommandVersions,
  MIN_COMMAND_VERSION,
  showsEarlier,
} from '../../../../node/mesh/cell/command-versions.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { bytes, peer, Replica } from '../../consensus/cell-state/cell.ts'

const NEXT = MIN_COMMAND_VERSION + 1
const greet = defineCommand({
  type: 'greet',
  since: NEXT,
  schema: { name: z.string() },
  grows: 0,
  apply: () => ({ ok: true }),
})
const table = createCommandTable([...CORE_COMMANDS, greet])
const [SELF, OTHER] = [peer('A'), peer('B')]

/** A member of a cell of two, whose other member announces what `heads` say; undefined while it is away. */
function member(kept = new Map<string, Uint8Array>(), waitMs = 0) {
  const replica = new Replica()
  for (const peerId of [SELF, OTHER]) replica.run({ type: 'member-join', peerId, incarnation: bytes(1) })
  const other: { heads: Record<string, string> | undefined } = { heads: { commands: '11' } }
  const store = {
    get: async (key: unknown) => kept.get(key as string),
    put: async (key: unknown, value: Uint8Array) => void kept.set(key as string, value),
  }
  const versions = new CommandVersions({
    store,
    headsOf: () => other.heads,
    tree: () => replica.tree,
    self: SELF,
    waitMs,
  })
  const proposed: Uint8Array[] = []
  const cell = {
    applied: 2,
    read: async () => undefined,
    propose: async (_id: string, command: Uint8Array) => {
      proposed.push(command)
      return { index: 3, commandId: '', result: { ok: true } }
    },
  }
  const commands = new Commands(cell as never, () => undefined, table, versions)
  return { commands, versions, other, proposed, kept, store }
}

describe('cell: commands of a later version', () => {
  it('wait for the version of a member that has just joined', async () => {
    const { versions, other } = member(undefined, 60_000)
    other.heads = undefined
    const required = versions.require(NEXT, 'greet')
    setImmediate(() => (other.heads = announcedHeads(table)))
    await required
  })

  it('do not wait for the database once the versions are known, and still notice a downgrade', async () => {
    const { commands, other, proposed, store } = member()
    const greeting = requestOf(greet, { name: 'you' })
    other.heads = announcedHeads(table)
    await commands.submit(greeting)
    store.get = () => Promise.reject(new Error('the database was read again'))
    await commands.submit(greeting)
    other.heads = { commands: '11' }
    expect(await commands.submit(greeting).catch(codeOf)).to.equal('E_MEMBER_OUTDATED')
    expect(proposed).to.have.lengthOf(2)
  })

  it('are proposed to no member that has not announced that it knows them, and it is named', async () => {
    const { commands, other, proposed } = member()
    const greeting = requestOf(greet, { name: 'you' })
    const refused = await commands.submit(greeting).catch((error: unknown) => error as Error)
    expect(codeOf(refused)).to.equal('E_MEMBER_OUTDATED')
    expect((refused as Error).message)
      .to.include(OTHER)
      .and.include('greet')
    await commands.submit({ type: 'noop' })
    expect(proposed).to.have.lengthOf(1)
    other.heads = announcedHeads(table)
    await commands.submit(greeting)
    expect(table.codec.decode(proposed[1]!)).to.deep.include({ v: NEXT, type: 'greet', name: 'you' })
  })

  it('are proposed while a member is away that knew them last, after a restart too, until it comes back older', async () => {
    const before = member()
    before.other.heads = announcedHeads(table)
    await before.versions.of(OTHER)
    const { commands, other } = member(before.kept)
    other.heads = undefined
    await commands.submit(requestOf(greet, { name: 'you' }))
    other.heads = { commands: 'many' }
    expect(await commands.submit(requestOf(greet, { name: 'you' })).catch(codeOf)).to.equal('E_MEMBER_OUTDATED')
  })

  it('are not needed for a command of release 0.9.0, also beside a member that is away and last ran an earlier one', async () => {
    for (const kept of [new Map(), new Map([[`commands/${OTHER}`, Buffer.from('6')]])]) {
      const { versions, other } = member(kept, 60_000)
      other.heads = undefined
      await versions.require(11, 'any')
    }
  })

  it('are proposed when a member announced them before it joined, and went away at once', async () => {
    const { commands, versions, other, proposed } = member()
    other.heads = announcedHeads(table)
    const heard = versions.of(OTHER)
    other.heads = undefined
    await heard
    await commands.submit(requestOf(greet, { name: 'you' }))
    expect(proposed).to.have.lengthOf(1)
  })

  it('are proposed by a node that never met the absent member, once another member vouches for it', async () => {
    const replica = new Replica()
    const LOST = peer('C')
    for (const peerId of [SELF, OTHER, LOST]) replica.run({ type: 'member-join', peerId, incarnation: bytes(1) })
    const store = { get: async () => undefined, put: async () => undefined }
    const at = (self: string, heads: Record<string, Record<string, string>>) =>
      new CommandVersions({ store, headsOf: (peerId) => heads[peerId], tree: () => replica.tree, self })
    const older = at(OTHER, { [LOST]: announcedHeads(table) })
    await older.refresh()
    const heard = { [OTHER]: announcedHeads(table) }
    const newcomer = at(SELF, heard)
    const refused = await newcomer.require(NEXT, 'greet').catch((error) => error)
    expect(refused.message).to.include('has not reported which version')
    const { hint } = await newcomer.require(NEXT + 1, 'later').catch((error) => error)
    expect(hint).to.include(OTHER).and.include(LOST)
    Object.assign(heard[OTHER], older.heads())
    await newcomer.require(NEXT, 'greet')
    expect(await newcomer.require(NEXT + 1, 'later').catch(codeOf)).to.equal('E_MEMBER_OUTDATED')
  })
})

describe('the heads of a full node', () => {
  it('show a light node that this member or another runs an earlier release', () => {
    expect(showsEarlier({ commands: '11' }, 12)).to.equal(true)
    expect(showsEarlier({ commands: '12', 'member-commands': '2:12,3:11' }, 12)).to.equal(true)
    expect(showsEarlier({ commands: '12', 'member-commands': '2:12' }, 12)).to.equal(false)
    expect(showsEarlier(undefined, 12)).to.equal(false)
  })
})
