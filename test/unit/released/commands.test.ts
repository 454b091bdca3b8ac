import { encode } from '@ipld/dag-cbor'
import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { applyEntry, CORE_COMMANDS, createCommandTable, initialState } from '../../../consensus/cell-state/index.ts'
import { registerFeatures } from '../../../node/base/host/catalog.ts'
import { FEATURES } from '../../../node/features.ts'
import { loadCommands } from '../../../node/mesh/cell/command-table.ts'
import { outlineOf } from '../../helpers/command-outline.ts'

const commandOf = (type, since) => ({ type, since, schema: {}, grows: 0, apply: () => ({ ok: true }) })

describe('the agreed commands of versions 1 to 7', () => {
  afterEach(() => registerFeatures(FEATURES))

  it('are exactly those that were released', async () => {
    const modules = await Promise.all(FEATURES.flatMap(({ commands }) => commands?.() ?? []))
    const today = [...CORE_COMMANDS, ...modules.flatMap(({ COMMANDS }) => COMMANDS)].filter(({ since }) => since <= 7)
    const released = JSON.parse(readFileSync(new URL('../../fixtures/released/commands.json', import.meta.url), 'utf8'))
    expect(Object.fromEntries(today.map((one) => [one.type, outlineOf(one)]))).to.deep.equal(released)
  })

  const added = { name: 'added', commands: async () => ({ COMMANDS: [commandOf('added', 7)] }) }
  for (const [what, features] of [
    ['lacks the commands of a feature', FEATURES.filter(({ name }) => name !== 'kv')],
    ['adds a command to a released version', [...FEATURES, added]],
  ])
    it(`stop a program that ${what} before it starts`, async () => {
      registerFeatures(features)
      const error = await loadCommands().catch((thrown) => thrown)
      expect(error.code).to.equal('E_COMMAND_VERSION')
      expect(error.message).to.match(/has \d+ agreed commands of version \d, but \d+ were released/)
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

  it('is skipped if its version is frozen, as released members skip it', () => {
    expect(apply({ v: 7, type: 'unknown' })).to.equal('E_COMMAND_MALFORMED')
  })

  it('is skipped if only its fields are wrong', () => {
    expect(apply({ v: 8, type: 'known', extra: 1 })).to.equal('E_COMMAND_MALFORMED')
  })
})
