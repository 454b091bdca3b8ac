import { z } from 'zod'
import { FOR_OWNERS } from '../../base/http/peer-route.ts'
import { defineRoute } from '../../base/http/route.ts'
import { cidPath, count, isoTime } from '../../base/http/shapes.ts'

const sizes = {
  bytes: count.describe('The size of its distinct blocks on this node'),
  ownBytes: count.describe('The part that nothing else holds, which `repo gc` frees once it is dropped'),
}

const entry = z
  .object({
    type: z.literal('entry'),
    kind: z
      .string()
      .describe(
        '`name`, `version`, `pin`, `folder`, `tenant`, a feature such as `epochs`, or `others` for all past the limit',
      ),
    name: z.string().describe('The name, label, folder, tenant or signal; may be empty'),
    cid: z.string().exactOptional().describe('Present if it is one pin'),
    number: count.exactOptional().describe('The number of a version'),
    time: isoTime.exactOptional().describe('When a version was made'),
    pins: count.describe('Its pins that this node holds'),
    ...sizes,
  })
  .meta({ id: 'UsageEntry' })
export type UsageEntry = z.output<typeof entry>

const total = z
  .object({
    type: z.literal('total'),
    bytes: count.describe('As `usedBytes` of the block store, or with `path` the size of that thing'),
    ownBytes: sizes.ownBytes.exactOptional().describe('With `path`: what dropping all of it would free'),
    sharedBytes: count.describe('What remains of the pinned bytes after the `ownBytes` of all entries'),
    unpinnedBytes: count.describe('What `repo gc` would free now; 0 with `path`'),
  })
  .meta({ id: 'UsageTotal' })
export type UsageTotal = z.output<typeof total>

const progress = z.object({ type: z.literal('progress'), pins: count.describe('Measured so far'), totalPins: count })

const usageRow = z.discriminatedUnion('type', [progress, entry, total]).meta({ id: 'UsageRow' })
export type UsageRow = z.output<typeof usageRow>

export const showUsage = defineRoute({
  method: 'GET',
  path: '/api/v1/du',
  policy: 'read',
  peers: FOR_OWNERS,
  waitsFor: 'the node to measure its pins',
  summary: 'Lists what takes the room in this node’s block store, and what dropping each thing would free.',
  params: z.strictObject({
    path: cidPath.exactOptional().describe('A name, folder or tenant, whose versions or pins are listed; or one pin'),
    limit: z.int().min(1).max(100_000).default(40).describe('The most entries; the others are added up'),
  }),
  answers: { rows: usageRow },
})
