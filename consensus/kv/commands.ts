import { z } from 'zod'
import { bytes } from '../../protocols/shared/fields.ts'
import { defineCommand, rank, type Draft, type Result } from '../cell-state/index.ts'
import { MAX_LEASES, MAX_REQUEST_BYTES, PART_BYTES } from './limits.ts'
import { decodeRequest } from './requests.ts'
import { ownLease, Transaction, type Step } from './txn.ts'
import type { Request } from './types.ts'
import { numberAt, type KeyView } from './view.ts'
import { isHistoryFull, KeyWriter, Refusal } from './writer.ts'

/** What one sweep deletes of each kind, so that no command takes long. */
const SWEPT_AT_ONCE = 2048
/** The parts of a request whose proposer has died are deleted after this time. */
const STAGED_MS = 60_000
/** 64 MiB. */
const MAX_STAGED_CHUNKS = 16_384

const salt = z.string().regex(/^[\w-]{8}$/)
/** The proposer's time, written by `sortable`, and a random part. */
const upload = z.string().regex(/^[0-9a-z]{23}$/)

/** What the proposer learns of its request. */
export interface Answer {
  readonly view: KeyView
  readonly step: Step | undefined
}

/** Holds a part of a request that does not fit into one command. */
export const kvStage = defineCommand({
  type: 'kv-stage',
  since: 5,
  schema: { salt, upload, offset: z.int().min(0).max(MAX_REQUEST_BYTES), part: bytes(1, PART_BYTES) },
  grows: 0,
  apply(draft, fields) {
    const writer = new KeyWriter(draft, fields.salt)
    const table = writer.before.table('p')
    if (rank(draft.tree, `${table}~`) - rank(draft.tree, table) >= MAX_STAGED_CHUNKS)
      return { ok: false, code: 'E_CELL_BUSY' }
    writer.setChunks(table + fields.upload, fields.part, fields.offset)
    writer.finish()
    return { ok: true }
  },
})

/** Applies a request. If parts were staged, `body` is the last part. The store has limits of its own, hence `grows: 0`. */
export const kvWrite = defineCommand({
  type: 'kv-write',
  since: 5,
  schema: {
    salt,
    body: bytes(1, PART_BYTES),
    staged: z.tuple([upload, z.int()]).exactOptional(),
    subject: z.string().min(1).max(256).exactOptional(),
  },
  grows: 0,
  apply(draft, { salt, body, staged, subject }) {
    const writer = new KeyWriter(draft, salt)
    const parts = staged === undefined ? [] : [...writer.before.rows('p', staged[0])]
    const whole = staged === undefined ? body : Buffer.concat([...parts.map(([, chunk]) => chunk), body])
    const isComplete = whole.length === body.length + (staged?.[1] ?? 0)
    const result: Result = isComplete ? attempt(writer, whole, subject) : { ok: false, code: 'E_CELL_BUSY' }
    for (const [name] of parts) draft.delete(name)
    return result
  },
})

function attempt(writer: KeyWriter, body: Uint8Array, subject: string | undefined): Result {
  const request = body.length <= MAX_REQUEST_BYTES ? decodeRequest(body) : undefined
  if (request === undefined) return { ok: false, code: 'E_COMMAND_MALFORMED' }
  const draft: Draft = writer.draft
  try {
    const step = perform(writer, request, subject)
    writer.finish()
    draft.answer = { view: writer.view, step } satisfies Answer
    return { ok: true }
  } catch (error) {
    if (!(error instanceof Refusal)) throw error
    draft.discard()
    return { ok: false, code: error.code }
  }
}

function perform(writer: KeyWriter, request: Request, subject: string | undefined): Step | undefined {
  const { before, meta, draft } = writer
  switch (request.type) {
    case 'compact':
      if (request.revision <= meta.compacted) throw new Refusal('E_KV_COMPACTED')
      if (request.revision > meta.revision) throw new Refusal('E_KV_FUTURE_REVISION')
      meta.compacted = request.revision
      return undefined
    case 'grant':
      if (before.lease(request.id) !== undefined) throw new Refusal('E_KV_LEASE_EXISTS')
      if (++meta.leases > MAX_LEASES) throw new Refusal('E_KV_FULL')
      return void writer.setLease(request.id, [request.ttl, subject ?? '', draft.index, 0])
    case 'renew': {
      const [ttl, owner, , keys] = ownLease(before, request.id, subject)
      return void writer.setLease(request.id, [ttl, owner, draft.index, keys])
    }
    case 'revoke': {
      const [, , renewed] = ownLease(before, request.id, subject)
      if (renewed !== (request.renewed ?? renewed)) return undefined
      for (const key of before.keysOfLease(request.id)) writer.delete(key, before.record(key)!)
      meta.leases -= 1
      return void writer.setLease(request.id, undefined)
    }
    case 'sweep':
      for (const key of before.expired(draft.time).take(SWEPT_AT_ONCE)) writer.delete(key, before.record(key)!)
      for (const name of abandoned(before, draft.time).take(SWEPT_AT_ONCE)) draft.delete(name)
      return void writer.trimHistory(meta.compacted, SWEPT_AT_ONCE)
    default:
      // etcd checks the lease of a single put before its key, and in a transaction after it.
      if (request.type === 'put' && request.lease) ownLease(before, request.lease, subject)
      return new Transaction(before, writer, subject).run(request)
  }
}

function* abandoned(view: KeyView, time: number): Generator<string> {
  const start = view.table('p').length
  for (const [name] of view.rows('p')) {
    if (numberAt(name, start) > time - STAGED_MS) return
    yield name
  }
}

/** Whether the request `sweep` would find something to delete at this time. */
export function needsSweep(view: KeyView, time: number): boolean {
  const { meta } = view
  const [oldest] = view.changes(0)
  if (oldest !== undefined && oldest.revision < (isHistoryFull(meta) ? meta.revision : meta.compacted)) return true
  return view.expired(time).next().done !== true || abandoned(view, time).next().done !== true
}
