import { expect } from 'chai'
import { attestationCodec, signedAttestationCodec } from '../../../../consensus/chain/attestation-codec.ts'
import { applyAttestation } from '../../../../consensus/chain/attestations.ts'
import { Draft } from '../../../../consensus/chain/draft.ts'
import { chooseHeadline, readTGlobal } from '../../../../consensus/chain/headline.ts'
import { TRUSTED } from '../../../../consensus/chain/signed-bytes.ts'
import { ComparedMesh } from './compared-mesh.ts'

describe('the headline', () => {
  it('is that of the sensors from two thirds of the weight on', () => {
    const choose = (...operators: object[]) => chooseHeadline({ operators } as never)
    const [site, none] = [{ weight: 1, hasSites: true }, { weight: 1 }]
    expect(choose(none, { ...site, weight: 0 })).to.eql({ source: 'clocks', hasSites: false })
    expect(choose(site, none)).to.eql({ source: 'clocks', hasSites: true })
    expect(choose(site, site, none)).to.eql({ source: 'sensors', hasSites: true })
  })

  it('of an epoch before version 9 is that of the sensors if it has counted reports', () => {
    const read = (reportingWeight: number) =>
      readTGlobal({ t: [0, 0], decision: { reportingWeight }, clocks: { t: 2 ** 30 } } as never)
    expect(read(0)).to.include({ source: 'clocks', value: 1 })
    expect(read(1)).to.include({ source: 'sensors', value: 0 })
  })

  for (const [genesis, headline] of [
    [3, undefined],
    [4, { source: 'clocks', hasSites: false }],
  ] as const) {
    it(`cannot be chosen by the proposer under a genesis of version ${genesis}`, () => {
      const mesh = new ComparedMesh({ a: 1 }, genesis)
      const { block } = mesh.build()
      expect(block.header.headline).to.eql(headline)
      const header = { ...block.header, headline: { source: 'sensors', hasSites: true } as const }
      expect([mesh.check(block), mesh.check({ ...block, header })]).to.eql([undefined, 'E_EPOCH_DECISION'])
    })

    it(`${headline ? 'follows' : 'refuses'} a cell that attests light sites under a genesis of version ${genesis}`, () => {
      const mesh = new ComparedMesh({ a: 1 }, genesis)
      mesh.advance()
      const [{ state }, { members, validators }] = [mesh, mesh.state.operators[0]!]
      const facts = { members, validators, revoked: [], hasSites: true } as const
      const a = attestationCodec.encode({
        mesh: state.mesh,
        cell: 'a',
        epoch: 1,
        index: 9,
        root: state.head,
        t: null,
        ...facts,
      })
      const draft = new Draft(state)
      const code = applyAttestation(
        draft,
        signedAttestationCodec.encode({ a, s: [[members[0]!, new Uint8Array(64)]] }),
        TRUSTED,
      )
      expect([code, chooseHeadline(draft).source]).to.eql(
        headline ? [undefined, 'sensors'] : ['E_ATTESTATION_SITES', 'clocks'],
      )
    })
  }
})
