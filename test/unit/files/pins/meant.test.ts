import { expect } from 'chai'
import type { Client } from '../../../../node/base/cli/client.ts'
import { showId } from '../../../../node/base/http/identity-routes.ts'
import { contentMeant } from '../../../../node/files/pins/meant.ts'
import type { PinDocument } from '../../../../node/files/pins/schemas.ts'
import { glyphMeant } from '../../../../node/records/glyphs/meant.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { pinDocument } from '../../../helpers/content/fake-pins.ts'

function clientOf(list: () => PinDocument[], role = 'full'): Client {
  const ask = async (route: unknown) => (route === showId ? { role } : { pins: list(), next: null })
  return { ask, rows: () => [] } as unknown as Client
}

const refusalOf = (meant: Promise<string>) =>
  meant.then(
    (path) => expect.fail(`it was taken for ${path}`),
    (error: CodedError) => `${error.code}: ${error.message}; ${error.hint}`,
  )

describe('the pin that a name means', () => {
  it('may be followed by a path, unless a pin has that whole name', async () => {
    const client = clientOf(() => [
      pinDocument({ cid: 'added', name: '', fileName: 'papers' }),
      pinDocument({ cid: 'named', name: 'films' }),
      pinDocument({ cid: 'whole', name: 'films/old' }),
      pinDocument({ cid: 'nameless', name: '' }),
    ])
    expect(await contentMeant(client, 'papers/tax/2026.pdf')).to.equal('added/tax/2026.pdf')
    expect(await contentMeant(client, 'films/new')).to.equal('named/new')
    expect(await contentMeant(client, 'films/old')).to.equal('whole')
    expect(await refusalOf(contentMeant(client, '/films'))).to.match(/^E_CID_INVALID: .*no pin has that name/)
  })

  const pinsWith = (fields: Partial<PinDocument>) => () =>
    ['01', '04', '02', '03'].map((day) =>
      pinDocument({ cid: `v${day}`, created: `2026-01-${day}T00:00:00.000Z`, ...fields }),
    )

  it('is the newest version of a file', async () => {
    expect(await contentMeant(clientOf(pinsWith({ name: '', fileName: 'notes' })), 'notes')).to.equal('v04')
  })

  it('is not guessed among pins with one label, which are named with their times, the newest first', async () => {
    const client = clientOf(pinsWith({ name: 'notes' }))
    expect(await refusalOf(contentMeant(client, 'notes'))).to.match(
      /4 pins .*CID: v04 \(pinned 2026-01-04.* v03 .* v02 /,
    )
  })

  for (const code of ['E_NO_QUORUM', 'E_PEER_UNREACHABLE', 'E_NOT_IN_ROLE'])
    it(`is not denied when the list fails with ${code}`, async () => {
      const client = clientOf(() => {
        throw new CodedError(code, 'the cause')
      })
      expect(await refusalOf(contentMeant(client, 'notes'))).to.match(/^E_CID_INVALID: .*cannot know.*the cause.* ask /)
    })

  it('is not denied by a witness, and neither is a glyph', async () => {
    const client = clientOf(() => [], 'witness')
    for (const meant of [contentMeant, glyphMeant])
      expect(await refusalOf(meant(client, 'evening'))).to.match(/a witness cannot know .* ask a full/)
  })
})
