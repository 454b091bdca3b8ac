import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import type { EpochRow, PinListDocument, StatusDocument } from '../../../node/app/start/operations.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { storeOf } from '../../helpers/releases.ts'

const release = '6a3f853'

/** `contents.txt` in the archive says what the release put into the stores. */
describe(`what release ${release} stored`, () => {
  let stage: Stage
  let contents: Record<string, string>

  before(async () => {
    stage = await Stage.open()
    execFileSync('tar', ['xzf', storeOf(release), '-C', stage.path()])
    const lines = readFileSync(stage.path('contents.txt'), 'utf8').trim().split('\n')
    contents = Object.fromEntries(lines.map((line) => [line.split(' ')[0]!, line.split(' ').at(-1)!]))
    await stage.run('one')
  })
  after(() => stage.close())

  it('opens with every pin, and its content is whole', async () => {
    const { pins } = await stage.json<PinListDocument>('one', ['pin', 'ls', '--limit', '10'])
    const found = pins.map(({ cid, name, metadata }) => ({ cid, name, metadata }))
    expect(found).to.have.deep.members([
      { cid: contents['hello'], name: 'hello', metadata: { team: 'garden' } },
      { cid: contents['album'], name: 'album', metadata: {} },
    ])
    for (const { cid } of pins) await stage.did('one', ['pin', 'verify', cid])
    expect(await stage.did('one', ['cat', contents['hello']!])).to.not.equal('')
    expect(await stage.did('one', ['ls', contents['album']!])).to.not.equal('')
  })

  it('knows its labels and every epoch, and goes on with them', async () => {
    expect(await stage.did('one', ['members'])).to.match(/domain=attic.*rack=r12/)
    // It asks for those that it knew first, and they are not there.
    await eventually('it goes on', async () => {
      const { chain } = await stage.json<StatusDocument>('one', ['status'])
      return chain.height >= 14
    })
    const text = await stage.did('one', ['epoch', 'ls', '--from', '1', '--limit', '14', '--json'])
    const rows = text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as EpochRow)
    expect(rows.map(({ height }) => height)).to.deep.equal(Array.from({ length: 14 }, (_, index) => index + 1))
  })

  it('verifies the epoch that it exported', async () => {
    expect(await stage.did('one', ['epoch', 'verify', stage.path('epoch.kairos')])).to.match(/^valid: +yes/)
  })

  it('takes the pinset that it exported', async () => {
    const { pins } = await stage.json<PinListDocument>('one', ['pin', 'ls'])
    for (const { cid } of pins) await stage.did('one', ['pin', 'rm', cid])
    await stage.did('one', ['state', 'import', stage.path('pinset.jsonl')])
    const { pins: again } = await stage.json<PinListDocument>('one', ['pin', 'ls'])
    expect(again.map(({ cid, name }) => [cid, name])).to.have.deep.members(pins.map(({ cid, name }) => [cid, name]))
  })

  it('lets its light node find the others at their new address, with the pin that it keeps itself', async () => {
    const { addresses } = await stage.json<StatusDocument>('one', ['id'])
    await stage.run('leaf', { KAIROS_NETWORK_BOOTSTRAP: addresses.join(',') })
    await eventually('the light node is connected', async () => {
      const status = await stage.json<StatusDocument>('leaf', ['status'])
      return status.peers.connected === 1 && status.chain.height >= 14
    })
    const { pins } = await stage.json<PinListDocument>('leaf', ['pin', 'ls', '--local'])
    expect(pins).to.have.lengthOf(1)
    await stage.did('leaf', ['cat', pins[0]!.cid])
  })
})
