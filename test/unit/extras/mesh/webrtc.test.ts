import { expect } from 'chai'
import { allowedCandidates } from '../../../../node/extras/mesh/webrtc/candidates.ts'
import { stunAnswer, StunBudget } from '../../../../node/extras/mesh/webrtc/stun-responder.ts'
import { descriptionCodec, descriptionOf, sdpOf, type Description } from '../../../../protocols/webrtc/index.ts'

const DESCRIPTION: Description = {
  ufrag: 'abcd',
  password: 'p'.repeat(22),
  fingerprint: Array(32).fill('AB').join(':'),
  candidates: [{ host: '44.0.0.1', port: 4000 }],
}

describe('webrtc: descriptions', () => {
  it('survive the way through SDP', () => {
    expect(descriptionOf(sdpOf(DESCRIPTION, 'offer'))).to.deep.equal(DESCRIPTION)
  })

  it('keep the address that STUN has found, and leave out names and TCP', () => {
    const lines = [
      'a=candidate:1 1 udp 9 4c7e.local 5000 typ host',
      'a=candidate:1 1 tcp 9 10.0.0.1 9 typ host',
      ...Array.from({ length: 20 }, (_, index) => `a=candidate:1 1 UDP 9 10.0.${index}.2 5000 typ host`),
      'a=candidate:2 1 udp 1 44.0.0.2 5001 typ srflx raddr 0.0.0.0 rport 0',
    ]
    const { candidates } = descriptionOf(lines.join('\r\n'))
    expect(candidates.slice(0, 2).map(({ host }) => host)).to.deep.equal(['44.0.0.2', '10.0.0.2'])
    expect(candidates).to.have.length(8)
  })

  it('cannot carry further lines of SDP, names or too many candidates', () => {
    const changes = [
      { ufrag: 'abcd\r\na=candidate:1 1 udp 1 10.0.0.1 53 typ host' },
      { password: `${DESCRIPTION.password}\n` },
      { fingerprint: 'AB' },
      { candidates: [{ host: 'printer.local', port: 4000 }] },
      { candidates: Array(9).fill(DESCRIPTION.candidates[0]) },
    ]
    for (const change of changes) {
      const bytes = descriptionCodec.encode({ ...DESCRIPTION, ...change })
      expect(() => descriptionCodec.decode(bytes))
        .to.throw()
        .with.property('code', 'E_FRAME_SCHEMA')
    }
  })
})

describe('webrtc: the candidates that a node sends to', () => {
  const allowed = (hosts: string[], port = 4000) =>
    allowedCandidates(
      hosts.map((host) => ({ host, port })),
      (host) => host === '44.0.0.66',
      ['44.0.0.9', '3fff::9'],
    )

  it('are at most four public addresses', () => {
    expect(allowed(['10.0.0.1', '3fff:0:0::1'])).to.deep.equal([{ host: '3fff::1', port: 4000 }])
    expect(allowed([1, 2, 3, 4, 5, 6].map((last) => `44.0.0.${last}`))).to.have.length(4)
  })

  it('are never private, special, its own or banned, in any spelling', () => {
    const ipv4 = '127.0.0.1 192.168.1.1 169.254.0.7 100.64.0.1 0.0.0.0 224.0.0.1 255.255.255.255 0177.0.0.1 2130706433'
    const ipv6 = '::1 0:0:0:0:0:ffff:7f00:1 ::ffff:10.0.0.1 64:ff9b::a00:1 2002:a00:1:: 2001::1 fd00::1 fe80::1 ff02::1'
    const others = '44.0.0.9 3fff:0::0009 44.0.0.66 ::ffff:44.0.0.66 cafe.de'
    for (const host of `${ipv4} ${ipv6} ${others}`.split(' ')) expect(allowed([host]), host).to.deep.equal([])
    expect(allowed(['44.0.0.1'], 1023)).to.deep.equal([])
  })
})

describe('webrtc: STUN', () => {
  // The transaction and the addresses are those of RFC 5769.
  const request = Buffer.from('000100002112a442b7e7a701bc34d686fa87dfae', 'hex')

  it('tells the address as the examples of RFC 5769 do', () => {
    const id = request.subarray(4).toString('hex')
    expect(stunAnswer(request, '192.0.2.1', 32_853)!.toString('hex')).to.equal(`0101000c${id}002000080001a147e112a643`)
    expect(stunAnswer(request, '2001:db8:1234:5678:11:2233:4455:6677', 32_853)!.toString('hex')).to.equal(
      `01010018${id}002000140002a1470113a9faa5d3f179bc25f4b5bed2b9d9`,
    )
  })

  it('answers neither answers nor broken packets', () => {
    const answer = stunAnswer(request, '192.0.2.1', 4000)!
    for (const packet of [answer, request.subarray(0, 3), Buffer.concat([request, request]), Buffer.alloc(20)])
      expect(stunAnswer(packet, '192.0.2.1', 4000)).to.equal(undefined)
  })

  it('gives only the answers that calls of members have allowed', () => {
    const budget = new StunBudget()
    const answers = (nowMs: number, hostOf = (index: number) => `44.0.${index >> 8}.${index & 255}`): number =>
      Array.from({ length: 1000 }, (_, index) => budget.take(hostOf(index), nowMs)).filter(Boolean).length
    expect(answers(0)).to.equal(0)
    budget.grant('a', 0)
    expect(answers(1, () => '44.1.0.1')).to.equal(8)
    expect(answers(1)).to.equal(8)
    budget.grant('a', 2)
    expect(answers(15_002)).to.equal(0)
    expect(Array.from({ length: 20 }, () => budget.grant('b', 20_000)).filter(Boolean)).to.have.length(8)
    for (let peer = 0; peer < 100; peer++) budget.grant(String(peer), 20_000)
    expect(answers(20_000)).to.equal(256)
  })
})
