import { z } from 'zod'
import { SIGNAL_NAME } from '../../../../protocols/signals/index.ts'
import { BYTES_TYPE, defineRoute, NDJSON_TYPE } from '../../../base/http/route.ts'
import { count, lineOfText, nothing } from '../../../base/http/shapes.ts'
import { UNKNOWN_REASONS } from '../../../sensing/phase/index.ts'
import { LAST_US } from '../../../../protocols/readings/limits.ts'

export const EXPORT_TYPES = {
  csv: 'text/csv',
  ndjson: NDJSON_TYPE,
  parquet: 'application/vnd.apache.parquet',
} as const
export type ExportFormat = keyof typeof EXPORT_TYPES

const name = z
  .string()
  .regex(SIGNAL_NAME, 'use up to 64 lower-case letters, digits, dots, dashes and underscores')
  .describe('The name of the signal')
const time = z
  .number()
  .min(0)
  .max(LAST_US / 1000)
const tags = z
  .record(lineOfText(512), lineOfText(512))
  .refine((given) => Object.keys(given).length <= 16, 'give at most 16 tags')
const span = {
  name,
  from: time.exactOptional().describe('Unix milliseconds; by default the oldest reading that is still kept'),
  to: time.exactOptional().describe('Unix milliseconds, not included; by default there is no end'),
  site: lineOfText(200).exactOptional().describe('The name or peer id of one site; by default all sites'),
  where: tags.exactOptional().describe('Only the series with all of these tags. The tag `series` is the whole name'),
}
export type SpanParams = z.output<z.ZodObject<typeof span>>

const reading = {
  method: 'GET',
  policy: 'read',
  action: 'readings.read',
  // The handler checks a selection, for which the right to any one of its tags is enough.
  resources: ({ name: signal, where }: { name: string; where?: object }): string[] => (where ? [] : [signal]),
} as const
const partial = z.boolean().exactOptional().describe('Answer even if a site is away or readings have expired')
const missing = z.array(z.string()).describe('A sentence for each cell and site whose readings may be incomplete')
const ms = z.number().describe('Unix milliseconds')
const series = z
  .string()
  .exactOptional()
  .describe('Present if the signal has series. A site then appears once for each')
const maybe = z.number().nullable()

export const listKept = defineRoute({
  ...reading,
  path: '/api/v1/readings',
  resources: () => [],
  summary: 'Lists the signals whose readings are kept, with the span that each site has handed in.',
  params: nothing,
  answers: {
    document: z.object({
      signals: z.array(
        z.object({
          name: z.string(),
          hasSeries: z.literal(true).exactOptional(),
          sites: z.array(
            z.object({
              name: z.string(),
              peerId: z.string(),
              readings: count,
              firstMs: ms.nullable(),
              lastMs: ms.nullable(),
            }),
          ),
        }),
      ),
    }),
  },
})

export const listSeries = defineRoute({
  ...reading,
  path: '/api/v1/readings/{name}/series',
  summary: 'Lists the series of a signal at each site. Counts include whole hours, and readings that have expired.',
  params: z.strictObject(span),
  answers: {
    document: z.object({
      name: z.string(),
      missing,
      series: z.array(
        z.object({
          series: z.string(),
          tags: z.record(z.string(), z.string()),
          site: z.string(),
          peerId: z.string(),
          readings: count,
          firstMs: ms,
          lastMs: ms,
        }),
      ),
    }),
  },
})

export const eraseReadings = defineRoute({
  method: 'POST',
  path: '/api/v1/readings/{name}/erase',
  policy: 'admin',
  action: 'readings.forget',
  resources: reading.resources,
  summary: 'Removes the readings of a span from this cell, and corrects the sums. Only a full node can do this.',
  params: z.strictObject({
    ...span,
    to: time.exactOptional().describe('Unix milliseconds, not included; by default now, or after the last reading'),
  }),
  answers: {
    document: z.object({
      name: z.string(),
      sites: z.array(
        z.object({
          name: z.string(),
          peerId: z.string(),
          readings: count,
          isPending: z.boolean().describe('The site is away, and its backlog is erased when it is handed in'),
          hosts: z.array(z.string()).describe('The cells that hold copies until they learn of the erasure'),
        }),
      ),
      otherCells: z.array(z.string()).describe('The cells that may keep this signal too, and have erased nothing'),
      otherSites: z
        .array(z.string())
        .describe('The absent members that have never handed in this signal, and have erased nothing'),
      isPartial: z
        .boolean()
        .describe('One of `otherSites` was heard with this signal, so the erasure must be repeated'),
    }),
  },
})

export const exportReadings = defineRoute({
  ...reading,
  path: '/api/v1/readings/{name}/export',
  summary:
    'Exports readings, ordered by site, and each series by time. The answer fails if a part of the span is unavailable.',
  params: z.strictObject({
    ...span,
    partial,
    format: z.enum(['csv', 'ndjson', 'parquet']).default('csv'),
    stepS: z.number().min(0.001).max(1e9).exactOptional().describe('Gives the mean, least and greatest of each step'),
    zone: lineOfText(200).exactOptional().describe('The time zone whose days the steps follow; by default UTC'),
    onlyLocked: z
      .boolean()
      .exactOptional()
      .describe('Leave out the slots in which a site was not phase-locked to the others'),
    strict: z
      .boolean()
      .exactOptional()
      .describe(
        'Without `from`: refuse instead of leaving out the steps for which the sums of expired readings are too coarse',
      ),
  }),
  answers: { bytes: Object.values(EXPORT_TYPES) },
})

const chartPoint = z
  .object({
    fromMs: ms.describe('The time of the first reading'),
    toMs: ms.describe('The time of the last reading'),
    count,
    min: z.number(),
    mean: z.number(),
    max: z.number(),
    afterGap: z.literal(true).exactOptional().describe('Readings are missing before this point'),
    sumsOnly: z.enum(['expired', 'unavailable']).exactOptional().describe('Why the point cannot be drawn finer'),
  })
  .meta({ id: 'ReadingsPoint' })
export type ChartPoint = z.output<typeof chartPoint>

const chart = z.object({
  name: z.string(),
  fromMs: ms,
  toMs: ms,
  stepMs: z.number(),
  missing,
  sites: z.array(z.object({ name: z.string(), peerId: z.string(), series, points: z.array(chartPoint) })),
})
export type ReadingsChart = z.output<typeof chart>

export const chartReadings = defineRoute({
  ...reading,
  path: '/api/v1/readings/{name}/chart',
  summary: 'Sums up the readings of a span for a chart. A long span is answered from the index alone.',
  params: z.strictObject({
    ...span,
    points: z.number().int().min(1).max(5000).default(600).describe('About how many for each site'),
  }),
  answers: { document: chart },
})

const comparedSite = z
  .object({
    name: z.string(),
    peerId: z.string(),
    series,
    isDifferent: z.boolean().describe('The site has another rhythm or slot than the reference'),
    readings: count,
    firstMs: ms.nullable(),
    lastMs: ms.nullable(),
    min: maybe,
    mean: maybe,
    max: maybe,
    gapCount: count.describe('Pauses of more than five usual steps'),
    gaps: z.array(z.object({ fromMs: ms, toMs: ms })).describe('The first hundred'),
    amplitude: maybe,
    inStep: maybe.describe('|T|² of a rhythm, or the correlation of the changes of a level'),
    falseAlarm: maybe.describe('Chance that noise alone is as much in step'),
    lag: z
      .object({ degrees: z.number(), ms: z.number(), errorDegrees: z.number().describe('From the two clocks') })
      .nullable()
      .describe('How far the site is behind; null where that is not known'),
    clocksTooCoarse: z.boolean().describe('The times of the readings are not known to be exact enough for a lag'),
  })
  .meta({ id: 'PastSite' })

export const compareReadings = defineRoute({
  ...reading,
  path: '/api/v1/readings/{name}/comparison',
  summary: 'Compares the sites of a signal over a past span, from their kept readings.',
  params: z
    .strictObject({ ...span, reference: span.site.describe('The site that lags are measured against') })
    .omit({ site: true }),
  answers: {
    document: z.object({
      name: z.string(),
      missing,
      kind: z.enum(['rhythm', 'level']),
      rhythmHz: maybe,
      frequencyHz: maybe.describe('The mean frequency at the reference'),
      frequencyUnknown: z.enum(UNKNOWN_REASONS).exactOptional().describe('Why a rhythm has no frequency'),
      slotS: z.number(),
      together: maybe.describe('The median of `inStep` over the pairs of sites'),
      compared: count.describe('Sites that count in `together`'),
      reference: z.string(),
      sites: z.array(comparedSite).describe('The reference comes first'),
    }),
  },
})

export const proveReadings = defineRoute({
  ...reading,
  path: '/api/v1/readings/{name}/proof',
  summary: 'Exports the readings of a span with a proof that a third party can verify.',
  params: z.strictObject({
    ...span,
    partial,
    height: z.number().int().min(1).exactOptional().describe('Start the proof at this epoch'),
  }),
  answers: { bytes: [BYTES_TYPE] },
})

export const importReadings = defineRoute({
  method: 'POST',
  path: '/api/v1/readings/{name}/import',
  policy: 'admin',
  action: 'readings.import',
  resources: ({ name: signal }) => [signal],
  summary:
    'Adds earlier readings to a signal that this node keeps. The body holds two little-endian doubles for each: its ' +
    'time in whole Unix microseconds, and its value. The time -1 begins a series: its value is the number of bytes of the ' +
    'name, which follows. Nothing is stored unless the whole body arrives and is valid.',
  params: z.strictObject({
    name,
    tag: tags.exactOptional().describe('The tags of the series, if the signal has series'),
  }),
  accepts: [BYTES_TYPE],
  answers: { rows: z.object({ name: z.string(), readings: count }) },
})
