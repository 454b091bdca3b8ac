import type { PeerId } from '@libp2p/interface'
import { expect } from 'chai'
import { Links } from '../../../protocols/bft/links.ts'
import { until } from '../../helpers/until.ts'

const idOf = (name: string) => ({ toString: () => name, equals: (other: PeerId) => `${other}` === name }) as PeerId

/** @returns the peers that are dialled for one attestation, of which the last two are validators */
async function dialledAmong(count: number): Promise<string[]> {
  const peers = Array.from({ length: count }, (_, at) => ({ peer: idOf(`p${at}`), isValidator: at >= count - 2 }))
  const dialled: string[] = []
  const links = new Links({
    self: idOf('self'),
    peers: () => peers,
    openStream: (peer) => new Promise(() => dialled.push(`${peer}`)),
    lost: () => undefined,
    ended: () => undefined,
  })
  links.toAll({ frame: { type: 'attestation', bytes: Uint8Array.of(1) }, priority: 'other', height: 0 })
  await until(() => dialled.includes(`p${count - 1}`))
  links.stop()
  return dialled
}

describe('the receivers of an attestation', () => {
  it('are all full nodes of a small mesh', async () => {
    expect(await dialledAmong(32)).to.have.length(32)
  })

  it('are only the validators of a large mesh', async () => {
    expect(await dialledAmong(320)).to.deep.equal(['p318', 'p319'])
  })
})
