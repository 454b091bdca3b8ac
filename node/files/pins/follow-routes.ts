// A pin can follow a name. The names serve these routes, and `pin add` and `pin rm` call them.
import { z } from 'zod'
import { ALL_RESOURCES } from '../../base/http/rights.ts'
import { defineRoute } from '../../base/http/route.ts'
import { markRights } from './marks/mark-rights.ts'
import { plainName } from './plain-name.ts'
import { markOptions, pinClaim, pinDocument, pinOptions, replicationOrder } from './schemas.ts'

export const askedName = z.string().min(1).max(320).describe('NAME, CELL/NAME of another cell, or /ipns/…')

export const followRow = z
  .object({
    name: z.string().describe('NAME, or CELL/NAME of another cell'),
    held: z.string().describe('CID that is kept'),
    next: z.string().nullable().describe('The newer version that is being pinned; it replaces `held` when complete'),
  })
  .meta({ id: 'FollowRow' })

const unfollowDocument = followRow
  .extend({
    isPinned: z.boolean().describe('The content stays pinned, because it was pinned directly or another name needs it'),
    remaining: z.array(pinClaim).exactOptional().describe('The claims that keep it pinned'),
  })
  .meta({ id: 'UnfollowDocument' })

export const followName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/follow',
  policy: 'admin',
  action: 'name.read',
  resources: (params) => [
    plainName(params.name),
    { action: 'pin.write', resource: ALL_RESOURCES },
    ...markRights(params),
  ],
  summary:
    'Pins the value of a name, now and after each change. The previous version stays until the new one is pinned.',
  params: z.strictObject({
    name: askedName,
    pin: z
      .strictObject(pinOptions)
      .prefault({})
      .refine(...replicationOrder),
    ...markOptions,
  }),
  answers: { document: pinDocument },
})

export const unfollowName = defineRoute({
  method: 'POST',
  path: '/api/v1/names/unfollow',
  policy: 'admin',
  action: 'name.read',
  resources: ({ name }) => [plainName(name), { action: 'pin.write', resource: ALL_RESOURCES }],
  summary: 'Stops following a name and unpins what was pinned for it.',
  params: z.strictObject({ name: askedName }),
  answers: { document: unfollowDocument },
})
