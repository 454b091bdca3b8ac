// Gossipsub numbers messages from the machine's clock at the start of the process, and has no option for that. After a
// boot with a wrong date, peers would take every message for a replay or for one from the future.
// Related upstream: libp2p/js-libp2p#3487
// Tests: test/integration/mesh/network/gossip.test.ts
import type { GossipSub, GossipSubComponents, Message } from '@libp2p/gossipsub'
import { RPC } from '@libp2p/gossipsub/message'

const SIGNED_PREFIX = Buffer.from('libp2p-pubsub:')

/** Private members of gossipsub. `publish` passes a new message to both, in this order, before it sends the message. */
interface Publishing {
  msgIdFn(message: Message): Uint8Array | Promise<Uint8Array>
  mcache: { put(id: unknown, raw: RPC.Message, isValidated?: boolean): boolean }
}

/** Gives the node's messages sequence numbers of our choice. */
export function numbered(
  create: (components: GossipSubComponents) => GossipSub,
  components: GossipSubComponents,
  next: () => bigint,
): GossipSub {
  const { privateKey } = components
  // Gossipsub gets an empty signature, which marks the message until it has its number and its real signature.
  const unsigned = new WeakMap<Uint8Array, RPC.Message>()
  const sign = (bytes: Uint8Array): Uint8Array => {
    const mark = new Uint8Array(0)
    unsigned.set(mark, RPC.Message.decode(bytes.subarray(SIGNED_PREFIX.length)))
    return mark
  }
  const pubsub = create(Object.create(components, { privateKey: { value: { publicKey: privateKey.publicKey, sign } } }))
  const inner = pubsub as unknown as Publishing
  const { msgIdFn, mcache } = inner
  const complete = async (message: Message & { type: 'signed' }, raw: RPC.Message): Promise<Uint8Array> => {
    const seqno = (raw.seqno = Buffer.alloc(8))
    seqno.writeBigUInt64BE((message.sequenceNumber = next()))
    raw.signature = await privateKey.sign(Buffer.concat([SIGNED_PREFIX, RPC.Message.encode(raw)]))
    return msgIdFn(Object.assign(message, { signature: raw.signature }))
  }
  inner.msgIdFn = (message) =>
    message.type === 'signed' && unsigned.has(message.signature)
      ? complete(message, unsigned.get(message.signature)!)
      : msgIdFn(message)
  const put = mcache.put.bind(mcache)
  mcache.put = (id, raw, isValidated) => {
    const own = raw.signature && unsigned.get(raw.signature)
    return put(id, own ? Object.assign(raw, { seqno: own.seqno, signature: own.signature }) : raw, isValidated)
  }
  return pubsub
}
