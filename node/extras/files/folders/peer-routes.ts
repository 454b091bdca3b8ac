// docs/internals/folder-sync.md has the rules of direct sync.
import { z } from 'zod'
import { bytes } from '../../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../../base/http/peer-route.ts'
import { requests } from './home/schemas.ts'
import {
  MAX_PAGE_BYTES,
  offersPage,
  offersRequest,
  PAGE_SILENCE_MS,
  SLICE_BYTES,
  sliceRequest,
} from './sync/direct/schemas.ts'

const WRITERS = { from: 'mesh', need: ['folder.sync'], needToAnswer: ['folder.sync'], isRepeatable: true } as const

/** Offers are no content, so they never wait behind files under a limit of the line. */
export const listOffers = definePeerRoute({
  name: 'folders/offers',
  ...WRITERS,
  maxAnswerBytes: MAX_PAGE_BYTES,
  silenceMs: PAGE_SILENCE_MS,
  waitMs: 60_000,
  summary: 'Returns a page of the changes that a writer of a folder can hand to another.',
  params: offersRequest,
  answers: { document: offersPage },
})

export const readSlice = definePeerRoute({
  name: 'folders/read',
  ...WRITERS,
  isBulk: true,
  maxAnswerBytes: SLICE_BYTES + 16,
  waitMs: 120_000,
  summary: 'Returns the next 2 MiB of a file that is on offer to another writer.',
  params: sliceRequest,
  answers: { document: bytes(0, SLICE_BYTES) },
})

export const lendLastSeen = definePeerRoute({
  name: 'folders/last',
  ...WRITERS,
  waitMs: 10_000,
  summary: 'Lets an owner of a folder whose home cell has left fetch the last version that this device has seen.',
  params: requests.head,
  answers: { document: z.string().max(128).nullable() },
})
