import { z } from 'zod'
import type { PinOp } from '../../../protocols/pins/index.ts'
import { isCid } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { callerWithin, holds, PIN_WRITERS, requireRight, type Limit, type Need } from '../../base/host/member-limit.ts'
import { trackingChanges } from '../../base/http/call-changes.ts'
import type { Asker, Caller } from '../../base/http/caller.ts'
import { byLightNode } from './claims/claims.ts'
import type { LightCaller } from './claims/light-claims.ts'
import { movePin } from './copies/until-held.ts'
import { MAX_ASKED_CIDS, ownCopies } from './holders.ts'
import { pinFilter, pinPage } from './routes.ts'
import { cidPath } from '../../base/http/shapes.ts'
import {
  addition,
  fileNames,
  keepRecursive,
  pinOptions,
  pinRemoval,
  pinStatus,
  pinUpdate,
  replicationOrder,
} from './schemas.ts'
import { readsOf, type PinOperations, type PinReads } from './types.ts'

const MAX_ROWS = 100
/**
 * A light node may give a name in place of a CID, and glyphs are the only feature whose claims it ends by this protocol.
 * It cannot publish, and an infected device must not be able to destroy kept readings or the history of its folder.
 */
const MEMBER_RIGHTS = [
  'name.read',
  'pin.read',
  'glyph.write',
  'share.write',
  'readings.read',
  'job.read',
  'model.read',
  'practice.read',
]
const MEMBER: Caller = { name: 'a light node', right: 'admin', may: (action) => MEMBER_RIGHTS.includes(action) }

const options = z
  .strictObject({ ...pinOptions, keepRecursive, fileNames, added: addition.exactOptional() })
  .refine(...replicationOrder)
const page = pinPage.extend({ limit: z.number().int().min(1).max(MAX_ROWS) })
const filter = z.strictObject({
  ...pinFilter,
  features: z.boolean().exactOptional(),
  closed: z.array(z.string().max(32)).max(16).exactOptional(),
  withNames: z.literal(true).exactOptional(),
})
const seen = filter.extend({ statuses: z.array(pinStatus).max(pinStatus.options.length).exactOptional() })
const manyCids = z.tuple([z.array(z.string().max(256)).max(MAX_ASKED_CIDS)])

/** What each operation is given: the arguments of `PinOperations` as JSON. */
const ARGS = {
  add: z.tuple([cidPath, options]),
  remove: z.tuple([cidPath, pinRemoval.optional()]),
  update: z.tuple([cidPath, cidPath, pinUpdate]),
  list: z.tuple([filter, page]),
  get: z.tuple([cidPath]),
  status: z.tuple([cidPath]),
  statuses: z.tuple([seen, page]),
  recover: z.tuple([cidPath.nullable(), z.strictObject({ local: z.boolean() })]),
  stale: z.tuple([z.enum(['list', 'get', 'status', 'statuses']), z.array(z.unknown())]),
} as const satisfies Record<PinOp, z.ZodType>

type Serve<Pins> = (args: readonly unknown[], pins: Pins, asker: Asker) => Promise<unknown>

const READS: Readonly<Record<'list' | 'get' | 'status' | 'statuses', Serve<PinReads>>> = {
  list: (args, pins, asker) => pins.list(...ARGS.list.parse(args), asker),
  get: (args, pins, asker) => pins.get(...ARGS.get.parse(args), asker),
  status: (args, pins, asker) => pins.status(...ARGS.status.parse(args), { local: false }, asker),
  statuses(args, pins, asker) {
    const [given, where] = ARGS.statuses.parse(args)
    return pins.statuses(given, { ...where, local: false }, asker)
  },
}

const SERVE: Readonly<Record<PinOp, Serve<PinOperations>>> = {
  ...READS,
  status: (args, pins, asker) =>
    Array.isArray(args[0]) ? ownCopies(pins, ...manyCids.parse(args), asker) : READS.status(args, pins, asker),
  add: (args, pins, asker) => pins.add(...ARGS.add.parse(args), asker),
  remove(args, pins, asker) {
    const [path, which] = ARGS.remove.parse(args)
    return pins.remove(path, asker, { ...which, dropsVersions: true })
  },
  update: (args, pins, asker) => movePin(pins, ARGS.update.parse(args), asker),
  stale(args, pins, asker) {
    const [op, given] = ARGS.stale.parse(args)
    return READS[op](given, readsOf(pins, true), asker)
  },
  recover(args, pins, asker) {
    const [path, options] = ARGS.recover.parse(args)
    return pins.recover(path ?? undefined, options, asker)
  },
}

/** A node that may pin must be able to look up that pin, or it could never release its own copy. */
function rightsFor(op: PinOp, [path]: readonly unknown[]): Need {
  if ((op === 'get' || op === 'status') && typeof path === 'string' && isCid(path)) return ['pin.read', ...PIN_WRITERS]
  return op === 'stale' || op in READS ? ['pin.read'] : PIN_WRITERS
}

function callerOf(limit: Limit, peerId: string): LightCaller {
  if (limit === undefined) return { ...MEMBER, peerId }
  return {
    ...callerWithin(limit, MEMBER.name),
    peerId,
    ...(!holds(limit, ['pin.write']) && { claimant: byLightNode(peerId) }),
  }
}

/** What a light client of the cell asks, checked as what comes over the API. @throws {CodedError} E_PARAMETER, and as the operation */
export async function serveLightClient(
  pins: PinOperations,
  op: PinOp,
  args: readonly unknown[],
  signal: AbortSignal,
  limit?: Limit,
  peerId = '',
) {
  requireRight(limit, rightsFor(op, args))
  const caller = callerOf(limit, peerId)
  try {
    return await trackingChanges(() => SERVE[op](args, pins, { caller, signal, stale: false }))
  } catch (error) {
    if (!(error instanceof z.ZodError)) throw error
    throw new CodedError('E_PARAMETER', z.prettifyError(error).slice(0, 512))
  }
}
