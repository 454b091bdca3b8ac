import { randomBytes } from 'node:crypto'
import { noise } from '@chainsafe/libp2p-noise'
import { generateKeyPair, publicKeyFromRaw } from '@libp2p/crypto/keys'
import { peerIdFromPublicKey } from '@libp2p/peer-id'
import { tcp } from '@libp2p/tcp'
import { tls } from '@libp2p/tls'
import { yamux } from '@libp2p/yamux'
import { expect } from 'chai'
import { createLibp2p } from 'libp2p'
import { CID } from 'multiformats/cid'
import { encode as varint } from 'uint8-varint'
import { section } from '../../../../../node/extras/files/ipfs/config.ts'
import { serveBitswap } from '../../../../../node/extras/files/public-peer/bitswap.ts'
import { ConnectionLimits } from '../../../../../node/extras/files/public-peer/connections.ts'
import { BITSWAP_PROTOCOL } from '../../../../../node/extras/files/public-peer/messages.ts'
import { createPeer } from '../../../../../node/extras/files/public-peer/peer.ts'
import { readFrames, sendFrame, writeFrame } from '../../../../../protocols/shared/frames.ts'
import { block } from '../../../../helpers/content/gateway.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { until } from '../../../../helpers/until.ts'

/** Helia's codec checks ours. Its package does not export it. */
const { BitswapMessage } = await import(new URL('pb/message.js', import.meta.resolve('@helia/bitswap')).href)

describe('the Bitswap server of the public peer', () => {
  let peer, visitors, open, reads, sent, onRead

  async function start(bytesPerSecond = Infinity) {
    ;[visitors, open, reads, sent, onRead] = [[], new Map(), [], [], () => undefined]
    const config = section.parse({ peer: { listen: ['/ip4/127.0.0.1/tcp/0'] } }).peer
    peer = await createPeer(config, await generateKeyPair('Ed25519'))
    const read = async (cid) => {
      const bytes = open.get(`${cid}`)
      reads.push(`${cid}`)
      await onRead(cid)
      return bytes
    }
    const published = { index: () => ({ has: (cid) => open.has(`${cid}`) }), read }
    await serveBitswap(peer.libp2p, {
      published,
      bytesPerSecond,
      onSent: (_, bytes) => sent.push(bytes),
      onRefused() {},
    })
    await peer.start()
  }
  afterEach(() => Promise.all([peer.libp2p, ...visitors].map((one) => one.stop())))

  async function offer(content) {
    const { cid, bytes } = await block(content)
    open.set(`${cid}`, bytes)
    return cid
  }

  async function visit(encrypter = noise) {
    const libp2p = await createLibp2p({
      transports: [tcp()],
      connectionEncrypters: [encrypter()],
      streamMuxers: [yamux()],
    })
    visitors.push(libp2p)
    const answers = []
    await libp2p.handle(BITSWAP_PROTOCOL, async (stream) => {
      for await (const frame of readFrames(stream, { maxFrameBytes: 2 ** 22 })) {
        const { blocks, blockPresences } = BitswapMessage.decode(frame)
        for (const { cid, type } of blockPresences) answers.push(`${CID.decode(cid)} ${type}`)
        for (const { data } of blocks) answers.push(`${(await block(data)).cid} block`)
      }
      await stream.close()
    })
    const stream = await libp2p.dialProtocol(peer.libp2p.getMultiaddrs(), BITSWAP_PROTOCOL)
    const want = (cids, more = {}) => {
      const entries = cids.map((cid) => ({ cid: cid.bytes, priority: 1, sendDontHave: true, ...more }))
      sendFrame(stream, BitswapMessage.encode({ wantlist: { entries } }))
    }
    return { libp2p, stream, answers, want }
  }

  /** A want, followed by a field that Bitswap does not have. The message is 4 MiB long. */
  function longMessage(cid) {
    const want = BitswapMessage.encode({ wantlist: { entries: [{ cid: cid.bytes, sendDontHave: true }] } })
    return Buffer.concat([want, Uint8Array.of(0x7a), varint(2 ** 22 - want.length - 5)], 2 ** 22)
  }

  inFull.it('answers more wants than it queues, and reads no block that is not public', async () => {
    await start()
    const { answers, want } = await visit()
    const [cid, secret] = [await offer('public'), (await block('private')).cid]
    const absent = await Promise.all(Array.from({ length: 2500 }, async (_, at) => (await block(`${at}`)).cid))
    want([cid, secret], { wantType: 'WantHave' })
    await until(() => answers.length === 2)
    expect(answers).to.deep.equal([`${cid} HaveBlock`, `${secret} DoNotHaveBlock`])
    want([...absent, secret, cid])
    await until(() => answers.length === 2504)
    expect([answers.at(-1), reads]).to.deep.equal([`${cid} block`, [`${cid}`]])
  })

  it('does not send a block that was withdrawn while it was read', async () => {
    await start()
    const { answers, want } = await visit()
    const cid = await offer('public')
    onRead = () => open.clear()
    want([cid])
    await until(() => answers.length === 1)
    expect(answers).to.deep.equal([`${cid} DoNotHaveBlock`])
  })

  it('holds blocks back beyond the upload rate, for all peers together', async () => {
    await start(100)
    const [first, second] = [await visit(), await visit()]
    const cids = [await offer(randomBytes(100_000)), await offer('small')]
    first.want([cids[0]])
    await until(() => first.answers.length === 1)
    second.want([cids[1]])
    await until(() => reads.length === 2)
    first.want([cids[1]], { wantType: 'WantHave' })
    await until(() => first.answers.length === 2)
    expect(sent).to.deep.equal([100_000])
  })

  inFull.it('resets the stream of a malformed or oversized message, and goes on serving', async () => {
    await start()
    for (const message of [
      Uint8Array.of(0x0a, 0x7f, 1),
      Uint8Array.of(0x0b),
      new Uint8Array(300_000),
      new Uint8Array(2 ** 22 + 1),
    ]) {
      const { stream } = await visit()
      sendFrame(stream, message)
      await until(() => stream.status === 'reset')
    }
    const { answers, want } = await visit()
    want([await offer('public')])
    await until(() => answers.length === 1)
  })

  inFull.it('reads any number of the largest messages from one stream, also over TLS', async () => {
    await start()
    const { stream, answers } = await visit(tls)
    for (let at = 0; at < 9; at++) await writeFrame(stream, longMessage((await block(`${at}`)).cid))
    await until(() => answers.length === 9)
  })

  inFull.it('ends a connection whose unread messages pile up, even if their streams are gone', async () => {
    await start()
    const { libp2p, want } = await visit()
    const cids = await Promise.all(Array.from({ length: 1025 }, (_, at) => offer(`${at}`)))
    onRead = () => new Promise(() => undefined)
    want(cids)
    await until(() => reads.length === 1)
    const [[connection], [accepted]] = [libp2p.getConnections(), peer.libp2p.getConnections()]
    const message = longMessage(cids[0])
    const sendAndLeave = async () => {
      const stream = await connection.newStream(BITSWAP_PROTOCOL)
      await writeFrame(stream, message)
      // A further stream takes a round trip to open, so the message has arrived by then.
      const probe = await connection.newStream(BITSWAP_PROTOCOL)
      for (const one of [probe, stream]) one.abort(new Error('left'))
    }
    for (let count = 0; count < 40 && accepted.status === 'open'; count++) await sendAndLeave().catch(() => undefined)
    expect(accepted.status).to.equal('aborted')
  })

  inFull.it('limits the incomplete messages of all connections together, and ends the one that has most', async () => {
    await start()
    const accepted = []
    for (const streams of [6, 3]) {
      const { libp2p } = await visit(tls)
      accepted.push(...peer.libp2p.getConnections(libp2p.peerId))
      for (let count = 0; count < streams; count++)
        (await libp2p.getConnections()[0].newStream(BITSWAP_PROTOCOL)).send(Buffer.concat([varint(2 ** 22)], 4_000_000))
    }
    await until(() => accepted[0].status !== 'open', 60_000)
    expect(accepted[1].status).to.equal('open')
  })

  inFull.it('lets an idle connection make way for a new one', async () => {
    await start()
    const limits = new ConnectionLimits(peer.libp2p, 1)
    const idle = await visit()
    const { now } = performance
    performance.now = () => now.call(performance) - 60_000
    limits.noteUse(peer.libp2p.getConnections()[0])
    performance.now = now
    const { answers, want } = await visit()
    want([await offer('public')])
    await until(() => answers.length === 1 && idle.libp2p.getConnections().length === 0)
  })

  inFull.it('forgets the peers that have left once it knows too many', async () => {
    await start()
    const { libp2p } = await visit()
    const { peerStore } = peer.libp2p
    const left = Array.from({ length: 1024 }, () => peerIdFromPublicKey(publicKeyFromRaw(randomBytes(32))))
    for (const id of [libp2p.peerId, ...left]) await peerStore.merge(id, { protocols: [BITSWAP_PROTOCOL] })
    await peer.sweep()
    const known = (await peerStore.all()).filter(({ id }) => !id.equals(peer.libp2p.peerId))
    expect(known.map(({ id }) => `${id}`)).to.deep.equal([`${libp2p.peerId}`])
  })

  it('refuses a connection beyond its limit while the others are in use', async () => {
    await start()
    const limits = new ConnectionLimits(peer.libp2p, 1)
    const { answers, want } = await visit()
    await visit().catch(() => undefined)
    await until(() => limits.accepted === 2)
    expect(peer.libp2p.getConnections().filter(({ status }) => status === 'open')).to.have.length(1)
    want([await offer('public')])
    await until(() => answers.length === 1)
  })
})
