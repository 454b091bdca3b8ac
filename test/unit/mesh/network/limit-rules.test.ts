import { globSync, readFileSync } from 'node:fs'
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import { FEATURES } from '../../../../node/features.ts'
import { declaredLimits, declaredTable } from '../../../../node/base/host/catalog.ts'
import { parseLimit } from '../../../../node/mesh/membership/limits.ts'
import { streamGate } from '../../../../node/mesh/network/connections/stream-gate.ts'
import { gateGossip } from '../../../../node/mesh/network/patches/limit-gates.ts'
import { loadNameReaders, streamRule, topicRule } from '../../../../node/mesh/network/limit-rules.ts'
import { loadRoutes } from '../../../../node/app/start/api-document.ts'
import { certificateCodec, issueCertificate, MAX_ALLOW_BYTES } from '../../../../protocols/admission/index.ts'
import { isSigned } from '../../../../protocols/admission/certificate.ts'
import { frameCodec } from '../../../../protocols/topics/index.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { assertRefused } from '../../../helpers/refused.ts'

const MESH = 'bafymesh'
const TOPIC = `/kairos/topics/1/${MESH}/0`
const REGISTERS = `/kairos/registers/1/${MESH}`
const newPeer = async (): Promise<PeerId> => peerIdFromPrivateKey(await generateKeyPair('Ed25519'))

describe('the rules for limited members', () => {
  inFull.it('cover every protocol in the sources, including those that load on demand', () => {
    const ids = globSync('{node,protocols}/**/*.ts').flatMap(
      (file) => readFileSync(file, 'utf8').match(/(?<=')\/(kairos|ipfs|libp2p)\/[\w/-]+\/\d+\.\d+\.\d+(?=')/g) ?? [],
    )
    const withoutRule = ids.filter((id) => streamRule(id, MESH) === undefined)
    // The two encrypters are no streams, and only the public peer, which is outside the mesh, speaks the public DHT.
    expect([...new Set(withoutRule)]).to.have.members(['/kairos/noise/1.0.0', '/kairos/tls/1.0.0', '/ipfs/kad/1.0.0'])
  })

  it('cover every gossip topic and every query', () => {
    const topics = FEATURES.flatMap((one) => [
      ...(one.gossip?.(MESH) ?? []),
      ...(one.manualGossip?.(MESH, 'alpha') ?? []),
    ])
    expect(topics.filter((topic) => topicRule(topic, MESH) === undefined)).to.deep.equal([])
    expect(Object.entries(declaredTable('queries')).filter(([, { need }]) => need === undefined)).to.deep.equal([])
  })

  it('use only actions that tokens have', async () => {
    const actions = (await loadRoutes(FEATURES)).flatMap(({ action, otherActions = [] }) => [action, ...otherActions])
    actions.push(...FEATURES.flatMap((feature) => feature.actions ?? []))
    // Only a program that embeds the node reaches its libp2p, and it needs no token.
    actions.push('libp2p.use')
    expect(actions).to.include.members([...declaredLimits('actions').keys()])
  })

  it('refuse a protocol without a rule in both directions, and only to limited members', () => {
    const pass = (allow: string[] | undefined, direction: string): boolean => {
      const gate = streamGate({ meshId: MESH, self: {}, limitOf: () => allow } as never)
      let isPassed = false
      gate({ protocol: '/kairos/new/1.0.0', direction }, {}, () => (isPassed = true))
      return isPassed
    }
    for (const direction of ['inbound', 'outbound']) {
      expect(pass(undefined, direction)).to.equal(true)
      expect(() => pass([...declaredLimits('actions').keys()], direction)).to.throw('do not allow /kairos/new/1.0.0')
    }
  })
})

describe('the gossip of a limited neighbour', () => {
  let neighbour: PeerId
  let member: PeerId
  before(loadNameReaders)
  before(async () => ([neighbour, member] = [await newPeer(), await newPeer()]))

  function passed(allow: string[], rpc: object) {
    const seen: { rpc?: any; woken: string[] } = { woken: [] }
    const pubsub = {
      mcache: { get: (id: Uint8Array) => ({ topic: [TOPIC, REGISTERS][id[0]!] }) },
      handleReceivedRpc: (_: PeerId, given: object) => void (seen.rpc = given),
      safeDispatchEvent: (_, { detail }) => seen.woken.push(detail.subscriptions[0].topic),
    }
    const known = (peer: PeerId) => (peer.equals(neighbour) ? { allow } : peer.equals(member) ? {} : undefined)
    gateGossip(pubsub as never, { meshId: MESH, limitOf: () => allow, member: known } as never)
    pubsub.handleReceivedRpc(neighbour, { subscriptions: [], messages: [], ...rpc })
    return seen
  }
  const message = (author: PeerId, ...subjects: string[]) => ({
    topic: TOPIC,
    from: author.toMultihash().bytes,
    data: frameCodec.encode(subjects.map((subject) => [subject, 'x'])),
  })

  it('keeps only its own messages within its prefixes, and those of members that may publish', async () => {
    const allowed = [message(neighbour, 'hall.heat'), message(member, 'door')]
    const others = [
      message(neighbour, 'hall.heat', 'door'),
      message(await newPeer(), 'hall.heat'),
      { ...allowed[0], topic: REGISTERS },
    ]
    const messages = [...allowed, ...others]
    expect(passed(['topic.pub:hall.'], { messages }).rpc.messages).to.deep.equal(allowed)
    expect(passed(['topic.sub'], { messages }).rpc.messages).to.deep.equal([allowed[1]])
    expect(passed(['signal.write'], { messages }).rpc.messages).to.deep.equal([])
  })

  it('asks a quiet chain for epochs only if it may write signals', () => {
    const messages = [neighbour, member].map((author) => ({ ...message(author), topic: `/kairos/pace/1/${MESH}` }))
    expect(passed(['signal.write'], { messages }).rpc.messages).to.deep.equal(messages)
    expect(passed(['kv.read', 'chain.read'], { messages }).rpc.messages).to.deep.equal([messages[1]])
  })

  it('cannot subscribe to, join or request the messages of a topic that it may not hear', () => {
    const subscriptions = [TOPIC, REGISTERS].map((topic) => ({ topic, subscribe: true }))
    const messageIDs = [Uint8Array.of(0), Uint8Array.of(1)]
    const control = { ihave: [], iwant: [{ messageIDs }], graft: [{ topicID: TOPIC }, { topicID: REGISTERS }] }
    const { rpc, woken } = passed(['topic.pub', 'reg.read'], { subscriptions, control })
    expect(rpc.subscriptions).to.deep.equal([subscriptions[1]])
    expect(rpc.control).to.deep.equal({
      ihave: [],
      iwant: [{ messageIDs: [messageIDs[1]] }],
      graft: [{ topicID: REGISTERS }],
    })
    expect(woken).to.deep.equal([TOPIC])
  })
})

describe('the limit in a ticket', () => {
  it('is refused for other roles, unknown actions and prefixes that peers cannot enforce', () => {
    assertRefused(() => parseLimit('full', ['kv.read']), 'E_INVALID_INPUT', /only a light node/)
    assertRefused(() => parseLimit('light', ['kv.raed']), 'E_INVALID_INPUT', /cannot allow kv.raed/)
    assertRefused(() => parseLimit('light', ['kv.read:']), 'E_INVALID_INPUT', /empty prefix/)
    assertRefused(() => parseLimit('light', ['content.read:@site']), 'E_INVALID_INPUT', /cannot enforce a prefix/)
    assertRefused(() => parseLimit('light', [`kv.read:${'a'.repeat(MAX_ALLOW_BYTES)}`]), 'E_INVALID_INPUT', /480 bytes/)
  })

  it('fits a certificate at its largest, and cannot be removed from it', async () => {
    const [key, peerId] = [await generateKeyPair('Ed25519'), String(await newPeer())]
    const allow = parseLimit('light', [`kv.read:${'a'.repeat(MAX_ALLOW_BYTES - 10)}`])
    const names = { mesh: 'm'.repeat(59), name: 'n'.repeat(64), cell: 'c'.repeat(32), subject: peerId }
    const issuer = String(peerIdFromPrivateKey(key))
    const certificate = await issueCertificate(key, {
      ...names,
      issuer,
      role: 'light',
      rights: [],
      allow,
      issued: 2e12,
    })
    const { allow: kept, ...stripped } = certificateCodec.decode(certificateCodec.encode(certificate))
    expect(kept).to.deep.equal(allow)
    expect([isSigned(certificate), isSigned(stripped)]).to.deep.equal([true, false])
  })
})
