import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { signHead } from '../../../node/records/journal/journal.ts'
import { cutJournal } from '../../../node/records/journal/past/parts.ts'
import { Past } from '../../../node/records/journal/past/past.ts'
import { STRETCH_ENTRIES } from '../../../protocols/journal/stretches.ts'
import { openEmbedded } from '../../helpers/embedded.ts'
import { journalOf } from '../../helpers/sensing/journal-host.ts'

describe('the journal of a light node with more than 16 MiB', () => {
  let mesh
  before(async () => (mesh = await openEmbedded()))
  after(() => {
    mock.reset()
    return mesh?.close()
  })

  it('is sealed in two rounds, of which the first says so', async () => {
    const [key, since, data] = [await generateKeyPair('Ed25519'), Date.now() - 3_600_000, 'x'.repeat(2800)]
    const createEntry = (_, at) => ({
      v: 1,
      t: since + at,
      kind: 'event',
      type: 'long',
      data: at < STRETCH_ENTRIES ? '' : data,
    })
    const { origin, store } = await journalOf(
      `${key.publicKey}`,
      key,
      Array.from({ length: 4 * STRETCH_ENTRIES }, createEntry),
    )
    const parts = await cutJournal({ origin, name: 'site', store, checkpoint: () => signHead({ origin, store }, key) })
    await mesh.kairos('full', 'memory', 'keep')
    mock.method(Past.prototype, 'listParts', async () => parts)
    assert.match(await mesh.kairos('full', 'memory', 'seal'), /waiting: +the entries of site beyond/)
    const { waiting, from } = JSON.parse(await mesh.kairos('full', 'memory', 'seal', '--json'))
    assert.deepEqual([waiting, Date.parse(from)], [undefined, since])
  })
})
