import { ANSWERS, HOST } from '../../../protocols/host/codec.ts'
import { errorCodec, headCodec } from '../../../protocols/calls/wire.ts'

const cid = 'bafyreih6eqcvgphbctbil7y3ibekfhrbex4ko6ovbjwuofvcy47tnatyxq'
const id = 'ab'.repeat(32)
const key = new Uint8Array(32).fill(7)
const subject = `folder:${id}`
const head = { cell: 'alpha', subject, version: cid, list: 1, sequence: 2, at: 3 }
const copy = { subject, host: 'beta', state: 'held', message: '', since: 1, provenAt: 2, fault: null } as const

/** One valid frame of each decoder of folders, hosting, names and readings. */
export const FILE_SAMPLES: Readonly<Record<string, Uint8Array>> = {
  'host request': HOST.requests.encode({
    op: 'hold',
    subject,
    roots: [cid],
    head: { key, version: cid, lists: [id], sequence: 2 },
  }),
  'host allowance': ANSWERS.allowance.encode({ spaceBytes: 1000, usedBytes: 10 }),
  'host holding': ANSWERS.hold.encode({
    holds: [{ cid, isWhole: true, holders: ['one'], problem: '' }],
    others: 0,
    head,
  }),
  'host done': ANSWERS.release.encode({}),
  'host proof': ANSWERS.prove.encode({ digest: key }),
  'host heads': ANSWERS.find.encode({ heads: [head] }),
  'host copies': ANSWERS.copies.encode({ copies: [copy] }),
  'call head': headCodec.encode({ route: 'POST /api/v1/names/set', token: { subject: 'shop', rights: ['name.set'] } }),
  'call error': errorCodec.encode({ type: 'error', code: 'E_FORBIDDEN', message: 'no', hint: 'ask' }),
}
