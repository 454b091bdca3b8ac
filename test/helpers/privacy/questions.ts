/**
 * How a stranger asks through each door of a node. privacy.test.ts compares these tables with the declarations, so a new
 * route that other cells may call, a new protocol, and a new parameter of a query each need a row here.
 */
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire'
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { specCodec } from '../../../node/extras/compute/jobs/spec.ts'
import { requestCodec as blocksCodec } from '../../../protocols/blocks/index.ts'
import { PIN_OPS } from '../../../protocols/pins/index.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'

/** What the strangers know about the cell. None of it is a marker. */
export interface Known {
  /** The peer id of the asked node, and of the one that asks. */
  peerId: string
  ownId: string
  cids: string[]
  folder: string
  version: string
  ipns: { address: string; key: Uint8Array }
  signals: string[]
  space: Uint8Array
  entries: Uint8Array[]
  stateRoot: string
  job: string
  tally: string
  stretches: object[]
}

/**
 * A question that names a CID must get the same answer for a private block as for one that does not exist. If the node
 * takes its time over such a question, it is asked about only a few CIDs, all at once.
 */
export type Question<T> = ((known: Known) => T[]) | { about(cid: CID, known: Known): T[]; isSlow?: true }

const zeros = (length: number) => new Uint8Array(length)
const ALL_TIME = [0, 8e15]
const HASH = '0'.repeat(64)
const CURSOR = { log: '', serial: 0 }
const PROOF = { challenge: zeros(32), responses: [zeros(32)] }
const SIGNED = { proof: PROOF, signer: zeros(32), signature: zeros(64) }
const DRAFT = { mesh: '', name: 'votes', nonce: zeros(16), counters: ['a'], trustees: ['home', 'friend'], expiresMs: 0 }
const SHARE = { key: zeros(32), ...SIGNED }

const plain = () => [{}]
const ofFolder =
  (more: (known: Known) => object = () => ({})) =>
  (known: Known) => [{ id: known.folder, ...more(known) }]
const ofSignals =
  (more = {}) =>
  ({ signals }: Known) =>
    signals.map((signal) => ({ signal, ...more }))
const ofBacklog = ofSignals({ fromUs: 0, toUs: 8e15 })
const jobOn = (program: string) =>
  specCodec.encode({ v: 1, program, args: [], env: {}, inputs: {}, memoryBytes: 2 ** 26, outputBytes: 2 ** 20 })

/** The parameters for each route that another cell may call, by its path below /peer/. They are asked in this order. */
export const ROUTES: Record<string, Question<object>> = {
  'folder-home/commit': ofFolder(({ version }) => ({ base: version, version, hosts: ['friend'] })),
  'folder-home/copies': ofFolder(),
  'folder-home/devices': ofFolder(() => ({ report: null })),
  'folder-home/head': ofFolder(),
  'folder-home/history': ofFolder(() => ({ until: 8e15, limit: 100 })),
  'folder-home/hosts': ofFolder(() => ({ hosts: ['friend'] })),
  'folder-home/kept': ofFolder(),
  'folder-home/link': ofFolder(({ version }) => ({ root: version, label: zeros(0), lifetimeMs: 60_000 })),
  'folder-home/links': ofFolder(),
  'folder-home/list': plain,
  'folder-home/merged': ofFolder(({ version }) => ({ host: 'friend', version })),
  'folder-home/recover': ({ ownId }) => [{ key: zeros(32), signature: zeros(64), further: ownId, tag: zeros(32) }],
  'folder-home/remove': ofFolder(),
  'folder-home/unlink': ofFolder(({ version }) => ({ cid: version })),
  'folder-home/watch': ofFolder(() => ({ known: null })),
  'folders/last': ofFolder(),
  'folders/offers': ofFolder(({ version }) => ({
    list: HASH,
    state: { cursor: CURSOR, isAway: true, version, waiting: 0 },
    after: CURSOR,
  })),
  'folders/read': ofFolder(() => ({ list: HASH, path: 'letter.txt', hash: HASH, offset: 0 })),
  'departures/operator': plain,
  'shares/offers': plain,
  'shares/tell': () => [{ offers: [], isPartial: false }],
  'verify/hosted': { about: (cid) => [{ cid: `${cid}` }] },
  'hosting/allowance': plain,
  'hosting/released': plain,
  'hosting/find': () => [{ key: zeros(32) }],
  'hosting/hold': { about: (cid) => [{ subject: `${cid}`, roots: [`${cid}`], head: null }], isSlow: true },
  'hosting/prove': {
    about: (cid) => [{ subject: `${cid}`, root: `${cid}`, salt: zeros(32), blocks: [cid.multihash.bytes] }],
  },
  'hosting/release': { about: (cid) => [{ subject: `${cid}` }] },
  'hosting/status': { about: (cid) => [{ subject: `${cid}`, roots: [`${cid}`] }] },
  // A node that took its own copy of the program would start a sandbox, and that ends the simulation with an error.
  'jobs/commit': ({ version }) => [{ spec: jobOn(version), timeLimitSeconds: 1 }],
  'jobs/reveal': ({ job }) => [{ job }],
  'journal/cosigned': () => [{ size: 1, signature: '' }],
  'journal/entries': () => [{ from: 0, count: 256 }],
  'journal/head': () => [{}, { from: 0 }, { from: 1, root: zeros(32) }],
  'journal/known': () => [{ checkpoint: '' }],
  'journal/remarks': ({ peerId }) => [{ keys: [`${peerId}/0000000000000000-0`] }],
  'journal/stretch': ({ stretches }) => stretches.map((label) => ({ label })),
  'journal/stretches': ({ peerId }) => [{ about: null }, { about: { peerId, times: ALL_TIME } }],
  'kv/prove': ({ stateRoot }) =>
    ['door', 'shared/news'].map((key) => ({ key: Buffer.from(key), root: CID.parse(stateRoot).bytes })),
  'learn/offer': () => [{ plan: encode({}) }],
  'learn/post': ({ job }) => [{ plan: job, round: 0 }],
  'memory/find': () => [{ proofs: [zeros(32)] }],
  'names/shared': () => [{ start: '' }],
  'names/history': () =>
    ['site', 'input'].flatMap((name) => [
      { name, limit: 1000 },
      { name, limit: 1, back: 1 },
    ]),
  'names/state': plain,
  'chain/halt': plain,
  'names/record': ({ ipns }) => [{ address: ipns.address }],
  'readings/block': { about: (cid) => [{ cid: `${CID.createV1(dagCbor.code, cid.multihash)}` }] },
  'readings/open': ofBacklog,
  'readings/open-series': ofBacklog,
  // This empties the backlog, so it comes after the questions for it.
  'readings/hand-in': ofSignals(),
  'readings/roots': (known) => [{ signal: null }, ...ofSignals()(known)],
  'readings/signals': plain,
  'recover/request': plain,
  'registers/compare': ({ space }) => [{ space, prefixes: [''] }],
  'registers/fetch': ({ space, entries }) => [{ space, ids: entries }],
  'registers/removals': ({ space }) => [{ spaces: [[space, 0]] }],
  'registers/spaces': plain,
  'tally/add': ({ tally }) => [
    { id: tally, contribution: { a: [zeros(32)], b: [zeros(32)], ...SIGNED }, receipt: null },
  ],
  'tally/decrypt': ({ tally }) => [{ id: tally, sum: zeros(32) }],
  'tally/find': () => [{ name: 'votes' }],
  'tally/holdings': ({ tally }) => [{ id: tally }],
  'tally/seal': () => [{ tally: { draft: DRAFT, shares: [SHARE, SHARE] } }],
  'tally/share': () => [{ draft: DRAFT }],
}

/** Every topic is asked without parameters, and then with each of its own. */
export const QUERY_PARAMS: Record<string, Question<object>> = {
  after: () => [{ after: '' }],
  cid: { about: (cid) => [{ cid: `${cid}` }] },
  from: () => [{ from: 1 }],
  history: () => [{ history: 100 }],
  limit: () => [{ limit: 100 }],
}

export interface Exchange {
  frame: Uint8Array
  /** Reduces the frames of the answer to what they say about the CID. */
  read?(frames: Uint8Array[], nextOnWire: () => Promise<Buffer>): unknown
  /** The answer comes only while the asker keeps its end open. */
  staysOpen?: true
}

const asCbor = (...requests: object[]): Exchange[] => requests.map((request) => ({ frame: encode(request) }))
/** Another table asks through this protocol, or it has no request that could name a cell's data. It is only opened. */
export const OPENED = () => []
const ofChain = () => asCbor({ type: 'head' }, { type: 'range', from: 1, count: 64 }, { type: 'state', height: 1 })

/** A node answers a want only once, unless it is cancelled. */
function wantOverBitswap(cid: CID, type: 'cancel' | 'have' | 'block'): Exchange {
  const entry = new BinaryWriter().uint32(0x0a).fork().uint32(0x0a).fork().uint32(0x0a).bytes(cid.bytes)
  entry.uint32(0x18).bool(type === 'cancel')
  entry.uint32(0x20).uint32(Number(type === 'have'))
  const frame = entry.uint32(0x28).bool(true).join().join().finish()
  // The answer comes over a stream of its own, where the CID is followed by 0x10 0x01 for "I do not have it".
  const lacks = Buffer.concat([cid.bytes, Uint8Array.of(0x10, 1)])
  return type === 'cancel' ? { frame } : { frame, read: async (_, nextOnWire) => (await nextOnWire()).includes(lacks) }
}

function askDht(type: 'GET_VALUE' | 'GET_PROVIDERS', key: Uint8Array): Exchange {
  const frame = new BinaryWriter()
    .uint32(0x08)
    .uint32(type === 'GET_VALUE' ? 1 : 3)
    .uint32(0x12)
    .bytes(key)
  function countProviders([answer = zeros(0)]: Uint8Array[]): number {
    let providers = 0
    for (const reader = new BinaryReader(answer); reader.pos < reader.len;) {
      const [field, wireType] = reader.tag()
      if (field === 9) providers++
      reader.skip(wireType)
    }
    return providers
  }
  return { frame: frame.finish(), read: countProviders, staysOpen: true }
}

export const PROTOCOLS: Record<string, Question<Exchange>> = {
  '/ipfs/bitswap/1.2.0': {
    about: (cid) => (['cancel', 'have', 'block'] as const).map((type) => wantOverBitswap(cid, type)),
  },
  '/ipfs/id/1.0.0': OPENED,
  '/ipfs/id/push/1.0.0': OPENED,
  '/ipfs/ping/1.0.0': OPENED,
  '/kairos/MESH/kad/1.0.0': {
    about: (cid, { ipns }) => [askDht('GET_PROVIDERS', cid.multihash.bytes), askDht('GET_VALUE', ipns.key)],
  },
  '/kairos/audit/1.0.0': {
    about: (cid) =>
      asCbor(
        { type: 'challenge', pin: `${cid}`, salt: zeros(32), blocks: [cid.multihash.bytes] },
        { type: 'results', after: 0 },
      ),
  },
  '/kairos/bft/1.0.0': OPENED,
  '/kairos/blocks/1.0.0': {
    about: (cid) => [
      { frame: Buffer.concat(blocksCodec.encode({ type: 'want', cids: [cid.bytes], cancel: [] })), staysOpen: true },
    ],
  },
  '/kairos/bulk-calls/1.0.0': OPENED,
  '/kairos/calls/1.0.0': OPENED,
  '/kairos/copies/1.0.0': { about: (cid) => asCbor({ blocks: [cid.multihash.bytes] }) },
  '/kairos/guest/1.0.0': OPENED,
  '/kairos/inclusion/1.0.0': () => asCbor({ epoch: 1, root: zeros(32), author: zeros(32) }),
  '/kairos/lane/1.0.0': OPENED,
  '/kairos/lane/1.1.0': OPENED,
  '/kairos/links/1.0.0': () => asCbor({ type: 'links' }),
  '/kairos/phases/1.0.0': () => asCbor({ omega: 0, slotUs: 1_000_000 }),
  '/kairos/pins/1.0.0': ({ cids }) =>
    asCbor(...PIN_OPS.map((op) => ({ op, args: [/^(list|statuses)$/.test(op) ? {} : cids[0]] }))),
  '/kairos/pubsub/1.0.0': OPENED,
  '/kairos/query/1.0.0': OPENED,
  '/kairos/raft/1.0.0': OPENED,
  '/kairos/reach/1.0.0': OPENED,
  '/kairos/recovery/1.0.0': () => asCbor({ type: 'get', height: 1 }),
  '/kairos/status/1.0.0': OPENED,
  '/kairos/stun/1.0.0': OPENED,
  '/kairos/sync/1.0.0': ofChain,
  '/kairos/sync/1.1.0': () => asCbor({ type: 'proof', from: 0 }),
  '/kairos/sync/1.2.0': ofChain,
  '/kairos/sync/1.3.0': () => asCbor({ type: 'proof', from: 0 }),
  '/kairos/time/1.0.0': OPENED,
  '/kairos/webrtc/1.0.0': OPENED,
  '/libp2p/circuit/relay/0.2.0/hop': OPENED,
  '/libp2p/circuit/relay/0.2.0/stop': OPENED,
  '/libp2p/dcutr': OPENED,
  '/meshsub/1.0.0': OPENED,
  '/meshsub/1.1.0': OPENED,
  '/meshsub/1.2.0': OPENED,
}

/** The strangers subscribe to every topic of these families. Each says which marker travels there, or why none does. */
export const GOSSIP: Record<string, string> = {
  '/kairos/cell-oscillators/1/': 'the name of an oscillator',
  '/kairos/cell-registers/1/': 'the value of a register',
  '/kairos/cell-reports/1/': 'none: reports belong to the mesh',
  '/kairos/cell-signals/1/': 'the name of a signal',
  '/kairos/cell-signing/1/': 'none: the summaries that a cell signs belong to the mesh',
  '/kairos/cell-topics/1/': 'a message',
  '/kairos/clocks/1/': 'none: clocks belong to the mesh',
  '/kairos/oscillators/1/': 'none while nothing is shared with the mesh',
  '/kairos/pace/1/': 'none: the pace belongs to the mesh',
  '/kairos/registers/1/': 'none while nothing is shared with the mesh',
  '/kairos/signals/1/': 'none while nothing is shared with the mesh',
  '/kairos/summary/1/': 'none: summaries belong to the mesh',
  '/kairos/topics/1/': 'none but the subjects under shared/',
}
