import { z } from 'zod'
import { SIGNAL_NAME } from '../../../protocols/signals/index.ts'
import { defineRoute } from '../../base/http/route.ts'
import { ALL_RESOURCES, type OtherNeed } from '../../base/http/rights.ts'
import { count, lineOfText, nothing } from '../../base/http/shapes.ts'
import { cellName } from '../../files/pins/index.ts'
import { signedEvent } from '../../mesh/chain/index.ts'
import { shareParam, shareRights } from '../../mesh/shares/index.ts'
import { DISTURBANCES, UNKNOWN_REASONS } from '../phase/index.ts'
import { standing } from '../coherence/index.ts'
import { MAX_KEEP_S } from '../../../protocols/readings/limits.ts'

/** The largest magnitude of a reading. */
export const MAX_READING = 1e100

const name = z
  .string()
  .regex(SIGNAL_NAME, 'use up to 64 lower-case letters, digits, dots, dashes and underscores')
  .describe('The name of the signal')
const byName = ({ name }: { name: string }): string[] => [name]
const text = (description: string) => lineOfText(200).exactOptional().describe(description)
const siteName = lineOfText(200).describe('The name or the peer id of the site')
const meshTime = z.number().describe('Mesh time in Unix milliseconds')
const flag = (description: string) => z.boolean().exactOptional().describe(description)
const frequencyUnknown = z.enum(UNKNOWN_REASONS).exactOptional().describe('Why a rhythm has no frequency')
const disturbance = z.object({
  kind: z.enum(DISTURBANCES),
  size: z.number().describe('The share of the voltage that is left, the jump in degrees, or the change in Hz'),
})

const settings = z.strictObject({
  name,
  mqtt: z.string().max(2048).exactOptional().describe('Subscribe to mqtt[s]://[USER:PASSWORD@]HOST[:PORT]/TOPIC'),
  serial: text('Read lines from this serial port, such as /dev/ttyUSB0. Only the node’s owner may set it'),
  baud: z.number().int().min(50).max(4_000_000).exactOptional().describe('The speed of the port; by default 115200'),
  pmu: text('Read IEEE C37.118.2 from tcp://HOST[:PORT]. Without `rhythmHz`, the node asks the PMU for it'),
  pmuId: z.number().int().min(0).max(65_535).exactOptional().describe('The ID code of its data stream; by default 1'),
  station: text('The name or the ID code of the PMU’s station; by default the first'),
  channel: text('The name or the number of the station’s phasor; by default the first voltage'),
  push: flag('Accept InfluxDB line protocol, with a secret of the signal’s own'),
  oscillator: flag('Have no sensor, and fall into step with the other oscillators and the sensors of this name'),
  startDegrees: z
    .number()
    .min(-360)
    .max(360)
    .exactOptional()
    .describe('The oscillator starts this far ahead of mesh time, instead of taking the phase of the others'),
  publish: z
    .string()
    .max(2048)
    .exactOptional()
    .describe('Send the state, the lag and the beats to mqtt[s]://…/TOPIC. It needs the action `signal.read`'),
  rhythmHz: z.number().min(1e-8).max(1e5).exactOptional().describe('The frequency of the rhythm'),
  bandHz: z
    .tuple([z.number().min(1e-9), z.number().max(1e6)])
    .exactOptional()
    .describe(
      'The band in which the rhythm is tracked; by default ±10 % from 10 Hz on, and else 0.7 to 2.5 times `rhythmHz`',
    ),
  onlyLocked: flag('Publish beats only while the signal is phase-locked'),
  level: flag('Compare the changes of a level, such as a temperature, instead of a rhythm'),
  phases: flag('The readings are phases in rad instead of samples of a wave'),
  rateHz: z.number().min(1e-8).max(1e7).exactOptional().describe('Readings per second, if they have no times'),
  slotS: z.number().min(1).max(1e8).exactOptional().describe('The length of a slot; by default 1 s or one cycle'),
  times: z.enum(['host', 'utc', 'count']).exactOptional().describe('Which clock the times of the readings come from'),
  delayMs: z
    .number()
    .min(0)
    .max(3_600_000)
    .exactOptional()
    .describe('A known latency, which is subtracted from the time of each reading'),
  field: text('The field that holds the value; `a.b` for nested JSON'),
  timeField: text('The JSON field that holds the time'),
  zone: text('The time zone of times that name none, such as `Europe/Berlin` or `+01:00`'),
  measurement: text('Read only the lines of this measurement'),
  tag: z
    .record(lineOfText(200), lineOfText(200))
    .exactOptional()
    .describe('Read only the lines with these tags, or the messages with these fields'),
  idFields: z
    .array(lineOfText(200))
    .max(8)
    .exactOptional()
    .describe(
      'The JSON fields that tell devices apart; by default `id`, `model`, `device` and the like, for which `auto` stands',
    ),
  chain: flag('Feed the transducers, and through them the chain. It needs the action `signal.chain`'),
  windowS: z.number().min(1).max(1e10).exactOptional().describe('The least `tau_max` of the Master; by default 30 s'),
  keepS: z
    .number()
    .min(1)
    .max(MAX_KEEP_S)
    .exactOptional()
    .describe('Keep the readings for this long. It needs the action `signal.keep`'),
  series: flag('Keep every numeric field of every topic or set of tags as a series of its own. It needs `keepS`'),
  exclude: z
    .array(lineOfText(200).regex(/^[^=]+=./, 'write TAG=PATTERN, such as topic=cmnd/# or field=linkquality'))
    .max(64)
    .exactOptional()
    .describe(
      'Leave out the series that match a `TAG=PATTERN`. A pattern may have `*`, and that of a topic `+` and `#`',
    ),
  with: z
    .array(cellName)
    .max(2)
    .exactOptional()
    .describe('Other cells that keep a copy of the readings. It needs the action `pin.host`'),
})
export type SignalSettings = z.output<typeof settings>

/** The actions besides `signal.write` that adding or removing such a signal needs. */
export function needsOf({ name, chain, keepS, publish, with: hosts = [] }: SignalSettings): OtherNeed[] {
  return [
    ...(chain === true ? [{ action: 'signal.chain', resource: name }] : []),
    ...(keepS === undefined ? [] : [{ action: 'signal.keep', resource: name }]),
    ...(publish === undefined ? [] : [{ action: 'signal.read', resource: name }]),
    ...(hosts.length > 0 ? [{ action: 'pin.host', resource: ALL_RESOURCES }] : []),
  ]
}

const gap = z
  .object({
    fromMs: z.number(),
    toMs: z.number(),
    noticedMs: meshTime,
    cause: z
      .enum(['away', 'session', 'queue', 'dropped'])
      .describe(
        'The broker holds nothing while the node is away, lost the session, had a full queue, or dropped messages',
      ),
    messages: count.exactOptional().describe('How many messages the broker dropped'),
  })
  .meta({ id: 'SignalGap' })
export type Gap = z.output<typeof gap>

const ownInput = z
  .object({
    source: z
      .string()
      .describe(
        '`push`, the URL of the broker or the PMU without credentials, the serial port, or the source in the configuration',
      ),
    times: z.enum(['host', 'utc', 'count', 'recorded']),
    readings: count.describe('Readings that were accepted since the node started'),
    dropped: count.describe('Readings with a future time, and unless they are kept, with a repeated or backward one'),
    bad: count.describe('Lines or messages that were refused'),
    skipped: count.exactOptional().describe('Messages and pushed batches without the field or the series'),
    retained: count.exactOptional().describe('Retained messages, which are ignored'),
    reads: z
      .string()
      .exactOptional()
      .describe('The topic and device, or the series and field, of the first reading. Others are refused'),
    gaps: z.array(gap).exactOptional().describe('The latest spans in which kept readings from a broker may be missing'),
    problem: z.string().nullable().describe('What is wrong with the input, or the last bad reading'),
  })
  .meta({ id: 'SignalInput' })
export type SignalInput = z.output<typeof ownInput>

const pair = {
  inStep: z.number().nullable().describe('|T|² of a rhythm, or the correlation of the changes of a level'),
  locked: z.boolean().describe('Whether the pair has reached the lock threshold'),
  nEff: z.number().describe('Effective slots'),
  falseAlarm: z.number().describe('Chance that noise alone is as much in step'),
}

const site = z
  .object({
    peerId: z.string(),
    name: z.string(),
    isOscillator: z.literal(true).exactOptional().describe('Present if the site has no sensor'),
    state: z.enum(['running', 'waiting', 'stalled', 'different']).describe('`different`: another rhythm or slot'),
    rhythmHz: z.number().nullable(),
    slotS: z.number(),
    value: z
      .number()
      .nullable()
      .describe('The amplitude or the mean of the last slot; null for an amplitude that is not shared'),
    ...pair,
    lag: z
      .object({
        degrees: z.number(),
        ms: z.number(),
        errorDegrees: z.number().describe('From the two clocks and the scatter of the slots'),
      })
      .nullable()
      .describe('How far the site is behind the reference, up to whole cycles; null where that is not known'),
    clocksTooCoarse: z.boolean().describe('The clocks are not exact enough to tell the lag'),
    frequency: z
      .object({ hz: z.number(), fromMs: z.number(), toMs: z.number() })
      .nullable()
      .exactOptional()
      .describe('The mean of the site’s own frequency from one slot to another; null unless it has a steady rhythm'),
    frequencyUnknown,
    trace: z
      .array(z.tuple([meshTime, z.number().nullable()]))
      .exactOptional()
      .describe('On request: the frequency in each of the last 128 slots, oldest first'),
    levels: z
      .array(z.tuple([meshTime, z.number()]))
      .exactOptional()
      .describe('With `trace`: the mean of a level in each of those slots that has readings'),
    chain: standing.exactOptional().describe('Present while the signal feeds the chain at this site'),
  })
  .meta({ id: 'SignalSite' })
export type SignalSite = z.output<typeof site>

const comparison = z
  .object({
    name: z.string(),
    kind: z.enum(['rhythm', 'level']),
    rhythmHz: z.number().nullable(),
    frequencyHz: z.number().nullable().describe('The measured frequency at the reference'),
    slotS: z.number(),
    together: z.number().nullable().describe('The median of `inStep` over the pairs of sites'),
    falseAlarm: z.number().nullable().describe('That of the median pair'),
    compared: count.describe('Sites that count in `together`'),
    reference: z.string().describe('The name of the site that lags are measured against'),
    sites: z.array(site).describe('The reference comes first'),
    chainReference: z
      .literal('mesh')
      .exactOptional()
      .describe('Present while the chain compares its sites with each other'),
    isLimited: z
      .literal(true)
      .exactOptional()
      .describe('Present if this node’s ticket does not let it hear other sites'),
    input: ownInput.nullable().describe('Null if this node has no sensor of this signal'),
    quickEmissary: z
      .object({ value: z.number().nullable(), last: disturbance.extend({ timeMs: meshTime }).nullable() })
      .exactOptional()
      .describe(
        '|T| of this site’s last ten cycles against its last steady slot, and its last disturbance. It decides nothing',
      ),
    deepMaster: z
      .object({
        value: z.number(),
        lockedShare: z.number(),
        spanS: z.number(),
        minutes: z.array(z.tuple([meshTime, z.number()])),
      })
      .exactOptional()
      .describe('The mean |T| of this site against the mesh in the last hour, and in each minute. It decides nothing'),
    oscillators: z
      .object({
        locked: z.boolean(),
        followsSensors: z.boolean(),
        isOwn: z.boolean().describe('Whether this node has one of them'),
        rhythmHz: z.number(),
        nextBeat: z.object({ time: meshTime, frequencyHz: z.number() }).nullable(),
      })
      .exactOptional()
      .describe('Present if the signal has oscillators'),
    publish: z
      .object({ url: z.string().describe('Without credentials'), problem: z.string().nullable() })
      .exactOptional()
      .describe('Present if this node publishes the signal to a broker'),
  })
  .meta({ id: 'SignalComparison' })
export type SignalComparison = z.output<typeof comparison>

export const listSignals = defineRoute({
  method: 'GET',
  path: '/api/v1/signals',
  policy: 'read',
  action: 'signal.read',
  resources: () => [],
  summary: 'Lists the signals that this node hears, each with the comparison of its sites.',
  params: nothing,
  answers: { document: z.object({ signals: z.array(comparison) }) },
})

export const showSignal = defineRoute({
  method: 'GET',
  path: '/api/v1/signals/{name}',
  policy: 'read',
  action: 'signal.read',
  resources: byName,
  summary: 'Compares the sites of one signal.',
  params: z.strictObject({
    name,
    reference: text('The site that lags are measured against; by default this node'),
    trace: flag('Add the recent frequencies or levels of each site'),
  }),
  answers: { document: comparison },
})

const watchRow = z
  .object({
    type: z
      .enum(['state', 'lock', 'beat', 'disturbance'])
      .describe('The present state, a change of the lock, a beat, or a disturbance'),
    signal: z.string(),
    time: meshTime,
    locked: z.boolean(),
    lag: z
      .object({ degrees: z.number(), ms: z.number() })
      .nullable()
      .describe('How far this node is behind the other sites, where that is known'),
    frequencyHz: z.number().nullable(),
    frequencyUnknown,
    disturbance: disturbance.exactOptional(),
    skipped: count.exactOptional().describe('Changes before this one that came too quickly to be sent'),
  })
  .meta({ id: 'SignalWatchRow' })
export type WatchRow = z.output<typeof watchRow>

export const watchSignal = defineRoute({
  method: 'GET',
  path: '/api/v1/signals/{name}/watch',
  policy: 'read',
  action: 'signal.read',
  resources: byName,
  live: { resume: () => ({}) },
  summary: 'Streams the state of a signal’s lock, and then each change when it happens.',
  params: z.strictObject({
    name,
    beats: flag('Also send each beat'),
    onlyLocked: flag('Send no beats while the signal is not phase-locked'),
    disturbances: flag('Also send each disturbance of this node’s sensor'),
  }),
  answers: { rows: watchRow },
})

const provedEvent = signedEvent.extend({
  height: count.describe('The epoch that proves the event'),
  isPruned: z.literal(true).exactOptional().describe('This node no longer keeps that epoch'),
})

export const listSignalEvents = defineRoute({
  method: 'GET',
  path: '/api/v1/signals/{name}/events',
  policy: 'read',
  action: 'signal.read',
  resources: byName,
  summary: 'Lists the events that the mesh has agreed on and those of single sites, newest first.',
  params: z.strictObject({
    name,
    limit: z.number().int().min(1).max(10_000).default(100).describe('List at most this many events'),
  }),
  answers: {
    document: z.object({
      name: z.string(),
      feedsChain: z.boolean().describe('Whether the signal feeds the chain at a site that this node hears'),
      isSigning: z.boolean().describe('Whether the chain signs events now'),
      hasMore: z.boolean(),
      completeSince: z
        .object({ height: count, time: z.string() })
        .exactOptional()
        .describe('Events before this epoch may be missing on this node'),
      events: z.array(provedEvent).describe('The events that the mesh has agreed on'),
      siteEvents: z
        .array(
          provedEvent.extend({
            cell: z.string(),
            name: z.string().exactOptional().describe('The site; absent if this node has only its cell’s summary'),
            peerId: z.string().exactOptional(),
          }),
        )
        .describe('The events that single sites have signed. Each is only that site’s word'),
      lacksSiteEvents: flag('This node gets epochs without the sites’ reports; a full node has them'),
    }),
  },
})

export const addSignal = defineRoute({
  method: 'PUT',
  path: '/api/v1/signals/{name}',
  policy: 'admin',
  action: 'signal.write',
  otherActions: ['signal.chain', 'signal.keep'],
  resources: (params) => [params.name, ...needsOf(params), ...shareRights(params)],
  summary: 'Adds a signal to this node.',
  params: settings.extend({ share: shareParam }),
  answers: {
    document: z.object({
      name: z.string(),
      slotS: z.number(),
      warmUpS: z
        .number()
        .exactOptional()
        .describe('With `chain`: a steady rhythm becomes phase-locked within this time'),
      token: z.string().nullable().describe('The secret for pushing. It is shown only once'),
      keepProblem: z.string().exactOptional().describe('Why the cell takes no readings yet. They wait on this node'),
    }),
  },
})

const OPTIONS = Object.keys(settings.shape).filter((key) => key !== 'name') as Exclude<keyof SignalSettings, 'name'>[]

export const changeSignal = defineRoute({
  method: 'PATCH',
  path: '/api/v1/signals/{name}',
  policy: 'admin',
  action: 'signal.write',
  otherActions: ['signal.chain', 'signal.keep'],
  resources: (params) => [params.name, ...needsOf(params), ...shareRights(params)],
  summary:
    'Changes some settings of a signal of this node. Its secret stays, and a longer `keepS` also applies to what is kept.',
  params: settings.extend({
    share: shareParam,
    unset: z.array(z.enum(OPTIONS)).exactOptional().describe('The settings to remove'),
  }),
  answers: {
    document: z.object({
      name: z.string(),
      token: z.string().nullable().describe('A secret, only if the signal had none and now accepts pushes'),
      segments: count.describe('The kept segments that were given a longer time'),
      keepProblem: z.string().exactOptional().describe('Why the cell takes no readings yet. They wait on this node'),
    }),
  },
})
export type SignalChange = Omit<z.output<typeof changeSignal.params>, 'share'>

export const lengthenReadings = defineRoute({
  method: 'PATCH',
  path: '/api/v1/signals/{name}/readings/{site}',
  policy: 'admin',
  action: 'signal.keep',
  resources: byName,
  summary:
    'Gives a longer time to what this cell keeps of one site’s readings, without the site. Only a full node can do this.',
  params: z.strictObject({ name, site: siteName, keepS: z.number().min(1).max(MAX_KEEP_S) }),
  answers: { document: z.object({ name: z.string(), site: z.string(), segments: count }) },
})

export const removeSignal = defineRoute({
  method: 'DELETE',
  path: '/api/v1/signals/{name}',
  policy: 'admin',
  action: 'signal.write',
  resources: byName,
  summary: 'Removes a signal from this node, and with it its secret.',
  params: z.strictObject({ name }),
  answers: { document: z.object({ name: z.string() }) },
})

export const forgetReadings = defineRoute({
  method: 'DELETE',
  path: '/api/v1/signals/{name}/readings/{site}',
  policy: 'admin',
  action: 'readings.forget',
  resources: byName,
  summary: 'Removes all that this cell keeps of one site’s readings, before it expires. Only a full node can do this.',
  params: z.strictObject({ name, site: siteName }),
  answers: { document: z.object({ name: z.string(), site: z.string(), blocks: count }) },
})

export const pushReadings = defineRoute({
  method: 'POST',
  path: '/api/v1/signals/{name}/readings',
  policy: 'admin',
  action: 'signal.push',
  resources: byName,
  isUnnoted: true,
  summary: 'Adds readings to a signal that accepts pushes.',
  params: z.strictObject({
    name,
    values: z.array(z.number().min(-MAX_READING).max(MAX_READING)),
    times: z.array(z.number().min(0)).exactOptional().describe('Unix milliseconds, one for each value'),
    stream: z
      .strictObject({
        id: lineOfText(64).describe('A new stream has a new id, and takes over from the one before'),
        rateHz: z.number().min(1e-8).max(1e7),
        first: count.describe('How many samples of the stream came before these, including lost ones'),
      })
      .exactOptional()
      .describe('In place of `times`: the values are evenly spaced samples of a live stream, as from a sound card'),
  }),
  answers: {
    document: z.object({
      accepted: count,
      dropped: count,
      rhythmHz: z.number().exactOptional().describe('With `stream`: the rhythm of the signal, if it has one'),
    }),
  },
})

const precision = z
  .enum(['ns', 'n', 'us', 'u', 'ms', 's', 'm', 'h', ''])
  .default('ns')
  .describe('The unit of the times')
const target = z.string().max(200).exactOptional().describe('The signal; a signal’s own secret already names it')
/** The handlers check the credentials themselves, because InfluxDB's clients send them in four different ways. */
const lineProtocol = { method: 'POST', policy: 'none', accepts: ['text/plain'], answers: {} } as const

export const writeV2 = defineRoute({
  ...lineProtocol,
  path: '/api/v2/write',
  summary: 'Accepts line protocol as InfluxDB 2 does. It needs a signal’s secret, or a token with `signal.push`.',
  params: z.object({ bucket: target, precision }),
})

export const writeV1 = defineRoute({
  ...lineProtocol,
  path: '/write',
  summary:
    'Accepts line protocol as InfluxDB 1 does. The password is a signal’s secret, or a token with `signal.push`.',
  params: z.object({ db: target, precision, p: z.string().exactOptional().describe('The password') }),
})

export const pingInflux = defineRoute({
  method: 'GET',
  path: '/ping',
  policy: 'none',
  summary: 'Answers 204 with the version of InfluxDB whose writes the node accepts, or 200 if it is `verbose`.',
  params: z.object({ verbose: z.string().exactOptional() }),
  answers: { document: z.object({ version: z.string() }) },
})
