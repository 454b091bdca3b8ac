import { encode } from '@ipld/dag-cbor'
import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { applyEntry, CORE_COMMANDS, createCommandTable, initialState } from '../../../consensus/cell-state/index.ts'
import { registerFeatures } from '../../../node/base/host/catalog.ts'
import { FEATURES } from '../../../node/features.ts'
import { loadCommands } from '../../../node/mesh/cell/command-table.ts'
import { outlineCommands, RELEASED_COMMANDS } from '../../helpers/command-outline.ts'

const commandOf = (type, since) => ({ type, since, schema: {}, grows: 0, apply: () => ({ ok: true }) })

describe('the agreed commands of the frozen versions', () => {
  const released = JSON.parse(readFileSync(RELEASED_COMMANDS, 'utf8'))
  const newest = Math.max(...Object.values(released).map(({ since }) => since))
  afterEach(() => registerFeatures(FEATURES))

  it('are exactly those that were released', async () => {
    const today = (await outlineCommands()).filter(([, { since }]) => since <= newest)
    expect(Object.fromEntries(today)).to.deep.equal(released)
  })

  const added = { name: 'added', commands: async () => ({ COMMANDS: [commandOf('added', newest)] }) }
  for (const [what, features] of [
    ['lacks the commands of a feature', FEATURES.filter(({ name }) => name !== 'kv')],
    ['adds a command to the newest released version', [...FEATURES, added]],
  ])
    it(`stop a program that ${what} before it starts`, async () => {
      registerFeatures(features)
      const error = await loadCommands().catch((thrown) => thrown)
      expect(error.code).to.equal('E_COMMAND_VERSION')
      expect(error.message).to.match(/has \d+ agreed commands of version \d+, but \d+ were released/)
    })
})

describe('an entry that is not a known command', () => {
  const table = createCommandTable([...CORE_COMMANDS, commandOf('known', 8)])
  const apply = (fields) => {
    const data = encode({ id: 'c', session: { client: 'c', opened: 0, sequence: 1 }, time: 1, ...fields })
    const { halt, result } = applyEntry(initialState(), { index: 1, term: 1, kind: 'normal', data }, undefined, table)
    return halt ?? result.code
  }

  it('halts the member if its type is unknown in version 8', () => {
    expect(apply({ v: 8, type: 'known' })).to.equal(undefined)
    expect(apply({ v: 8, type: 'unknown' })).to.equal('E_COMMAND_VERSION')
    expect(apply({ v: 8, type: 'noop' })).to.equal('E_COMMAND_VERSION')
  })

  it('is skipped up to version 7, as released members skip it', () => {
    expect(apply({ v: 7, type: 'unknown' })).to.equal('E_COMMAND_MALFORMED')
  })

  it('is skipped if only its fields are wrong', () => {
    expect(apply({ v: 8, type: 'known', extra: 1 })).to.equal('E_COMMAND_MALFORMED')
  })
})
