import { expect } from 'chai'
import { authorization, encrypt, keyPair } from '../../../../../node/extras/ops/channels/push/message.ts'
import { checkSubscription, sendPush } from '../../../../../node/extras/ops/channels/push/send.ts'

const bytes = (text: string) => Buffer.from(text, 'base64url')
const KEYS = {
  p256dh: 'BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4',
  auth: 'BTBZMqHH6r4Tts7J_aSIgg',
}

describe('web push', () => {
  it('encrypts the example of RFC 8291, section 5, to the same bytes', () => {
    const sender = keyPair(bytes('yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw'))
    const plaintext = Buffer.from('When I grow up, I want to be a watermelon')
    expect(encrypt(KEYS, plaintext, bytes('DGv6ra1nlYgDCS1FRnbzlw'), sender).toString('base64url')).to.equal(
      'DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27ml' +
        'mlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPT' +
        'pK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN',
    )
  })

  it('uses a new salt and key for each message', () => {
    const [one, other] = [encrypt(KEYS, Buffer.of()), encrypt(KEYS, Buffer.of())]
    expect(one.subarray(0, 16)).not.to.eql(other.subarray(0, 16))
    expect(one.subarray(21, 86)).not.to.eql(other.subarray(21, 86))
  })

  it('signs with a key that begins with a zero byte', () => {
    const pair = keyPair(Buffer.alloc(31, 7))
    expect(authorization(pair, 'https://push.example', 0)).to.include(`k=${pair.getPublicKey('base64url')}`)
  })

  it('keeps its token for a service for more than an hour, and replaces it long before it expires', () => {
    const pair = keyPair()
    const tokens = [0, 1.5, 6].map((hours) => authorization(pair, 'https://push.example', hours * 3_600_000))
    expect(tokens[1]).to.equal(tokens[0]).and.not.equal(tokens[2])
  })

  it('takes only an HTTPS address with a name, and a key on the curve', () => {
    const checking = (endpoint: string, more = {}) => checkSubscription.bind(null, { ...KEYS, endpoint, ...more })
    expect(checking('https://wns2-par02p.notify.example/w/?token=a%2b:_-')).not.to.throw()
    const hosts = ['localhost', '127.0.0.1', '0x7f.1', '[::1]', 'push.example:8443', 'user@push.example']
    for (const endpoint of ['', 'http://push.example/', ...hosts.map((host) => `https://${host}/`)])
      expect(checking(endpoint), endpoint).to.throw('must begin with https://')
    expect(checking('https://push.example/ä"')).to.throw('characters')
    expect(checking('https://push.example/', { p256dh: `B${'A'.repeat(86)}` })).to.throw('not a P-256 key')
  })

  it('dials nothing if one address of the name is not public', async () => {
    const dialled = []
    const transport = {
      resolve: async () => ['100.128.0.1', '10.0.0.1'],
      dial: async (address) => dialled.push(address),
    }
    const [to, sender] = [
      { ...KEYS, endpoint: 'https://push.example/x' },
      { vapid: keyPair(), transport, nowMs: 0 },
    ]
    const failure = await sendPush(to, { id: '1', text: 'x' }, sender, new AbortController().signal)
    expect([failure, dialled]).to.eql([{ problem: 'its name resolves to an address that is not public' }, []])
  })
})
