import { createHash } from 'node:crypto'
import { BlockList, isIP } from 'node:net'
import { expect } from 'chai'
import * as fc from 'fast-check'
import * as browserCrypto from '../../../../../node/extras/app/page/browser/light/platform/crypto.ts'
import { EventEmitter, once } from '../../../../../node/extras/app/page/browser/light/platform/events.ts'
import * as browserNet from '../../../../../node/extras/app/page/browser/light/platform/net.ts'
import { setTimeout as delay } from '../../../../../node/extras/app/page/browser/light/platform/timers.ts'
import { verifyBytes } from '../../../../../protocols/shared/signature.ts'
import { makeEdgeSignatures } from '../../../../helpers/chain/edge-signatures.ts'

const raw = (hex: string) => Buffer.from(hex, 'hex')

describe('what a light node in a browser has in the place of Node’s own', () => {
  it('knows the same addresses and ranges', async () => {
    const address = fc.oneof(fc.ipV4(), fc.ipV6(), fc.string(), fc.constantFrom('127.0.0.1', '::1', '10.1.2.3'))
    const lists = [new BlockList(), new browserNet.BlockList()]
    for (const list of lists) {
      list.addSubnet('127.0.0.0', 8, 'ipv4')
      list.addSubnet('10.1.0.0', 16, 'ipv4')
      list.addSubnet('::1', 128, 'ipv6')
      list.addSubnet('2001:db8::', 32, 'ipv6')
    }
    await fc.assert(
      fc.property(address, (text) => {
        const version = isIP(text)
        expect(browserNet.isIP(text), text).to.equal(version)
        if (version === 0) return
        const [inNode, inBrowser] = lists.map((list) => list.check(text, version === 6 ? 'ipv6' : 'ipv4'))
        expect(inBrowser, text).to.equal(inNode)
      }),
    )
  })

  it('hashes alike, and takes the same signatures', () => {
    const hashed = [createHash, browserCrypto.createHash].map((create) =>
      create('sha256').update(Buffer.from('a')).update(Buffer.from('b')).digest().toString('hex'),
    )
    expect(hashed[0]).to.equal(hashed[1])
    for (const { key, message, signature } of makeEdgeSignatures().filter(
      ({ signature }, at) => at % 12 === 0 && signature.length === 128,
    )) {
      const der = Buffer.concat([raw('302a300506032b6570032100'), raw(key)])
      const known = browserCrypto.createPublicKey({ key: der })
      const isValid = browserCrypto.verify(null, raw(message), known, raw(signature))
      expect(isValid, signature).to.equal(verifyBytes(raw(key), raw(message), raw(signature)))
    }
  })

  it('tells of events, and ends a wait by its signal', async () => {
    const heard: unknown[] = []
    const emitter = new EventEmitter().on('a', (detail) => heard.push(detail))
    expect([emitter.emit('a', 1), emitter.emit('b', 2), emitter.removeAllListeners().emit('a', 3)]).to.deep.equal([
      true,
      false,
      false,
    ])
    expect(heard).to.deep.equal([1])
    const signal = AbortSignal.abort(new Error('enough'))
    for (const wait of [() => once(new EventTarget(), 'close', { signal }), () => delay(60_000, 0, { signal })])
      expect(await wait().catch((error: Error) => error.message)).to.equal('enough')
  })
})
