import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import {
  ADMISSION_VERSION,
  createGenesis,
  issueCertificate,
  issueTicket,
  meshIdOf,
  type Ticket,
} from '../../../protocols/admission/index.ts'
import { COPIES, copiesAnswerCodec, drainedAnswerCodec } from '../../../protocols/copies/index.ts'
import { clockReportCodec } from '../../../protocols/clocks/index.ts'
import { oscillatorsCodec } from '../../../protocols/oscillators/index.ts'
import { othersCodec, PHASES } from '../../../protocols/signals/phases.ts'
import {
  certificateCodec,
  chainCodec,
  genesisCodec,
  labelCodec,
  messageCodec,
  ticketCodec,
  welcomeCodec,
} from '../../../protocols/admission/codec.ts'
import { answerCodec as auditAnswerCodec, requestCodec as auditRequestCodec } from '../../../protocols/audit/codec.ts'
import { frameCodec as bftFrameCodec, refusalCodec as bftRefusalCodec } from '../../../protocols/bft/codec.ts'
import {
  answerCodec as blocksAnswerCodec,
  requestCodec as blocksRequestCodec,
} from '../../../protocols/blocks/codec.ts'
import { controlCodec as laneCodec } from '../../../protocols/lane/index.ts'
import { stretchCodec } from '../../../protocols/journal/stretches.ts'
import { INCLUSION } from '../../../protocols/summary/index.ts'
import { paceCodec } from '../../../protocols/pace/index.ts'
import { answerCodec as linksAnswerCodec, questionCodec } from '../../../protocols/links/codec.ts'
import { encodeReport, envelopeCodec, type PhaseReport } from '../../../protocols/phase/codec.ts'
import { pinsAnswerCodec, pinsRequestCodec } from '../../../protocols/pins/codec.ts'
import { signalsCodec, slotsToBytes } from '../../../protocols/signals/index.ts'
import { frameCodec, requestCodec } from '../../../protocols/query/codec.ts'
import { answerCodec, messageCodec as raftMessageCodec, openingCodec } from '../../../protocols/raft/codec.ts'
import * as recovery from '../../../protocols/recovery/codec.ts'
import * as webrtc from '../../../protocols/webrtc/codec.ts'
import * as reach from '../../../protocols/reach/codec.ts'
import * as registers from '../../../protocols/registers/codec.ts'
import { frameCodec as topicsCodec } from '../../../protocols/topics/codec.ts'
import { statusCodec } from '../../../protocols/status/index.ts'
import { answerCodec as syncAnswerCodec, requestCodec as syncRequestCodec } from '../../../protocols/sync/codec.ts'
import * as time from '../../../protocols/time/codec.ts'
import { FILE_SAMPLES } from './file-samples.ts'
import { callFrameCodec } from '../../../protocols/shared/call.ts'
import { LEARN_SAMPLES } from './learn-samples.ts'

const key = await generateKeyPair('Ed25519')
const issuer = peerIdFromPrivateKey(key).toString()
const genesis = createGenesis([{ peerId: issuer, name: 'one', role: 'full', cell: 'home' }], { name: 'fuzz' })
const mesh = meshIdOf(genesis)
const grant = { mesh, cell: 'home', role: 'light' as const, rights: [], issuer }
const subject = peerIdFromPrivateKey(await generateKeyPair('Ed25519')).toString()
const certificate = await issueCertificate(key, { ...grant, subject, name: 'two', issued: 1 })

/** A ticket that is valid in itself. */
export const TICKET: Ticket = await issueTicket(key, {
  ...grant,
  expires: 2_000_000_000_000,
  uses: 1,
  nonce: new Uint8Array(16).fill(7),
  addresses: ['/ip4/127.0.0.1/tcp/18789'],
  chain: [],
})

const report: PhaseReport = {
  mesh: CID.parse(mesh).bytes,
  author: key.publicKey.raw,
  epoch: 12,
  seq: 34,
  periodMs: 1000,
  time: 1_700_000_000_000,
  emissary: [2 ** 29, -(2 ** 28)],
  master: [1, -1],
  sync: [0, 2 ** 30],
  nEffMilli: 20_000,
  collapsed: { emissary: true, master: false, sync: true },
  alignment: { magnitude: 5, argument: 3_000_000 },
  heads: [CID.parse(mesh).bytes],
}
const hello = {
  mesh,
  version: ADMISSION_VERSION,
  name: 'one',
  chain: [certificate],
  ticket: ticketCodec.encode(TICKET),
}
const body = encodeReport(report)

const STRETCH = { origin: 'mesh/node', name: 'one', from: 0, to: 1 }

/** One valid frame of every decoder, by its name: where the mutations start. */
export const SAMPLES: Readonly<Record<string, Uint8Array>> = {
  'time question': time.questionCodec.encode({ type: 'stamp', id: 1, sha256: new Uint8Array(32).fill(7) }),
  'time answer': time.answerCodec.encode({ type: 'ping', id: 1, received: 1000.25, sent: 1000.5 }),
  ...LEARN_SAMPLES,
  'call frame': callFrameCodec.encode({ type: 'part', bytes: new Uint8Array(32).fill(7) }),
  ...FILE_SAMPLES,
  'links question': questionCodec.encode({ type: 'links' }),
  'links answer': linksAnswerCodec.encode({ links: [{ peerId: issuer }, { peerId: subject, via: issuer }] }),
  certificate: certificateCodec.encode(certificate),
  'certificate chain': chainCodec.encode([certificate]),
  ticket: ticketCodec.encode(TICKET),
  'link label': labelCodec.encode({
    label: { inviter: 'alpha-1', mesh: 'home', folder: { id: 'ab'.repeat(32), name: 'photos', as: 'writer' } },
    signature: TICKET.signature,
  }),
  genesis: genesisCodec.encode(genesis),
  'admission message': messageCodec.encode({ hello }),
  'admission welcome': welcomeCodec.encode({ hello: { ...hello, welcome: { certificate: [certificate], genesis } } }),
  stretch: stretchCodec.encode({
    ...STRETCH,
    checkpoint: 'signed',
    entries: [Uint8Array.of(1)],
    hashes: [new Uint8Array(32)],
  }),
  'copies request': COPIES.requests.encode({ blocks: [new Uint8Array(36).fill(1), new Uint8Array(36).fill(2)] }),
  'copies answer': copiesAnswerCodec.encode({ blocks: ['pinned', 'missing'], sleeps: false }),
  'copies answer of a drained member': drainedAnswerCodec.encode(true),
  'request for phases': PHASES.requests.encode({ omega: 314.159, slotUs: 1_000_000 }),
  'phases of other sites': othersCodec.encode({
    ownWeight: 0.25,
    others: [{ weight: 0.75, offers: [{ last: 1000, bytes: new Uint8Array(40).fill(9) }] }],
  }),
  oscillators: oscillatorsCodec.encode({
    timeS: 1000,
    slotS: 1,
    oscillators: [{ name: 'pulse', rhythmHz: 1, turns: 0.25, hertz: 1.001, locked: true, follows: false }],
  }),
  'audit request': auditRequestCodec.encode({
    type: 'challenge',
    pin: mesh,
    salt: new Uint8Array(32).fill(4),
    blocks: [CID.parse(mesh).multihash.bytes, CID.parse(mesh).multihash.bytes],
  }),
  'audit answer': auditAnswerCodec.encode({
    type: 'results',
    rows: [
      [mesh, issuer, true, 1_000],
      [mesh, subject, false, 20],
    ],
    next: 1_700_000_000_000,
  }),
  'bft frame': bftFrameCodec.encode({
    type: 'part',
    height: 12,
    round: 1,
    value: CID.parse(mesh).bytes,
    index: 1,
    total: 2,
    bytes: new Uint8Array(40).fill(6),
  }),
  'bft refusal': bftRefusalCodec.encode({ type: 'refused', code: 'E_BFT_STRANGER', message: 'no full node' }),
  'lane control': laneCodec.encode({ type: 'offer', id: new Uint8Array(16), key: new Uint8Array(32).fill(1) }),
  'blocks request': Buffer.concat(
    blocksRequestCodec.encode({
      type: 'push',
      blocks: [1, 2].map((size) => ({ cid: CID.parse(mesh).bytes, bytes: new Uint8Array(20 * size).fill(size) })),
    }),
  ),
  'blocks answer': Buffer.concat(
    blocksAnswerCodec.encode({
      type: 'blocks',
      blocks: [{ cid: CID.parse(mesh).bytes, bytes: new Uint8Array(30).fill(3) }],
      absent: [CID.parse(mesh).bytes],
    }),
  ),
  'signal slots': signalsCodec.encode({
    periodMs: 1000,
    signals: [
      {
        name: 'mains',
        omega: 314.5,
        slotUs: 1e6,
        stalled: false,
        slots: slotsToBytes([{ number: 7, re: 0.6, im: 0.8, value: 325, boundMs: 0.2 }]),
      },
    ],
  }),
  'phase report': body,
  'phase envelope': envelopeCodec.encode({ b: body, s: new Uint8Array(64).fill(9) }),
  'pins request': pinsRequestCodec.encode({ op: 'add', args: ['bafkqaaa', { name: 'a', metadata: { k: 'v' } }] }),
  'pins answer': pinsAnswerCodec.encode({ type: 'done', document: { cid: 'bafkqaaa', allocations: ['x'] } }),
  'query request': requestCodec.encode({ what: 'coherence', params: { history: 5 } }),
  'query answer': frameCodec.encode({ type: 'row', row: { a: [1, 'two', null, { b: true }] } }),
  'raft opening': openingCodec.encode({ type: 'blocks', cids: [CID.parse(mesh).bytes, CID.parse(mesh).bytes] }),
  'raft message': raftMessageCodec.encode({
    type: 'message',
    from: 1,
    to: 2,
    bytes: new Uint8Array(40).fill(5),
    snapshot: {
      index: 1000,
      term: 3,
      configuration: { voters: [1, 2, 3], learners: [4], votersOutgoing: [], learnersNext: [] },
      root: CID.parse(mesh).bytes,
    },
  }),
  'raft answer': answerCodec.encode({ type: 'joined', raftId: 3, members: [{ raftId: 1, peerId: issuer }], leader: 1 }),
  'recovery request': recovery.requestCodec.encode({ type: 'get', height: 7 }),
  'recovery standing': recovery.statusAnswerCodec.encode({
    type: 'standing',
    standing: {
      request: { without: ['gamma'], accept: [new Uint8Array(32)], at: 7, issued: 1, isWithdrawn: false },
      pledge: null,
      followed: [{ height: 90, after: 7, value: new Uint8Array(36) }],
    },
  }),
  'recovery answer': recovery.recoveryCodec.encode({ type: 'recovery', bytes: new Uint8Array(40) }),
  'register entry body': registers.bodyCodec.encode({
    space: new Uint8Array(16),
    writer: new Uint8Array(32),
    counter: 2,
    time: 1_700_000_000_000,
    weight: 1,
    rule: 'latest',
    writes: [{ key: 'plan', value: 'north', seen: [[new Uint8Array(32), 1, 1_600_000_000_000]] }],
  }),
  'register entry': registers.entryCodec.encode({ body: new Uint8Array(40), signature: new Uint8Array(64) }),
  'register space': registers.definitionCodec.encode({ name: 'crew', writers: ['alpha', 'beta'] }),
  'register gossip': registers.gossipCodec.encode({ entries: [new Uint8Array(40)], hasMore: true }),
  'topic messages': topicsCodec.encode([['sensors.kitchen', '21.5']]),
  'reach request': reach.requestCodec.encode({ nonce: new Uint8Array(16), ports: [18_789] }),
  'webrtc description': webrtc.descriptionCodec.encode({
    ufrag: 'abcd',
    password: 'p'.repeat(22),
    fingerprint: Array(32).fill('AB').join(':'),
    candidates: [{ host: '192.0.2.1', port: 4000 }],
  }),
  'stun request': webrtc.stunRequestCodec.encode({ type: 'stun' }),
  'stun answer': webrtc.stunAnswerCodec.encode({ port: 3478 }),
  'reach answer': reach.answerCodec.encode({ type: 'dialling', host: '192.0.2.1' }),
  status: statusCodec.encode({
    type: 'status',
    role: 'full',
    cell: 'home',
    name: 'one',
    version: '0.1.0',
    protocolVersion: 1,
    heads: { epoch: mesh },
    time: 1_700_000_000_000,
  }),
  'inclusion request': INCLUSION.requests.encode({ epoch: 12, root: new Uint8Array(32), author: new Uint8Array(32) }),
  'clock report': clockReportCodec.encode({
    value: 203,
    aheadMs: -12,
    offsetMs: 4200,
    median: [-3, 0],
    summary: [new Uint8Array(4), Uint8Array.of(203, 0, 1)],
  }),
  'pace message': paceCodec.encode({ type: 'wake', height: 12 }),
  'sync request': syncRequestCodec.encode({ type: 'range', from: 12, count: 64 }),
  'sync answer': syncAnswerCodec.encode({
    type: 'epoch',
    height: 12,
    block: new Uint8Array(40).fill(1),
    certificate: new Uint8Array(20).fill(2),
  }),
}
