import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { count, isoTime, peer, stale, staleMark } from '../../../base/http/shapes.ts'
import { gateSignal } from '../../sensing/gates/index.ts'
import { MAX_MEMBERS, MAX_QUEUE } from './limits.ts'

const RULE = 'must be up to 63 lower-case letters, digits, hyphens and underscores'
const name = z
  .string()
  .regex(/^[a-z0-9][a-z0-9_-]{0,62}$/, RULE)
  .describe('The name of the agent or collective')
const member = z
  .string()
  .regex(/^[a-z0-9][a-z0-9_-]{0,62}(\.\d{1,4})?$/, RULE)
  .describe('An agent, or a member of a collective such as jury.0')
const texts = (max: number) => z.array(z.string().min(1).max(512)).max(max).exactOptional()
const pairs = z.record(z.string().max(64), z.string().max(1024)).exactOptional()
const value = z.unknown()

const script = z
  .strictObject({ main: z.string().max(256), files: z.record(z.string().max(1024), z.string()) })
  .describe('JavaScript modules by name, and the name of the one that exports the methods')

/** The thoughts, preferences and values of the source document. A script may read further fields of its own. */
const profile = z.looseObject({
  thoughts: z.array(z.unknown(), 'its thoughts must be a list').exactOptional(),
  preferences: z.record(z.string(), z.unknown(), 'its preferences must be an object').exactOptional(),
  values: z
    .union([z.array(z.unknown()), z.record(z.string(), z.unknown())], 'its values must be a list or an object')
    .exactOptional(),
})

const settings = {
  allow: texts(32).describe('The rights of its skills, such as name.set:site-'),
  on: texts(32).describe('The types of events for its method `event`'),
  keys: texts(8).describe('The prefixes of keys for its method `key`'),
  topics: texts(8).describe('The subjects for its method `topic`'),
  everyMs: z.int().min(100).max(2_147_483_647).exactOptional().describe('The interval of its method `tick`'),
  cron: z.string().min(1).max(128).exactOptional().describe('The schedule of its method `cron`'),
  zone: z.string().min(1).max(64).exactOptional().describe('The time zone of the schedule; the default is UTC'),
  whenLocked: gateSignal.exactOptional().describe('Its triggers run only during a lock of this signal, or of `clocks`'),
  labels: pairs.describe('Labels that its node must have'),
  near: z.string().min(1).max(128).exactOptional().describe('The region that it prefers'),
  args: pairs.describe('The value of `me.args`'),
  profile: profile.exactOptional().describe('The value of `me.profile`'),
}
export const SETTING_NAMES = Object.keys(settings) as [keyof typeof settings]
const changes = {
  name,
  script: script.exactOptional(),
  ...settings,
  without: z.array(z.enum(SETTING_NAMES)).max(16).exactOptional().describe('The settings to remove'),
}
export type ProgramParams = z.output<z.ZodObject<typeof changes>>
const shownSettings = z.object({
  methods: z.array(z.string()),
  grantedBy: z.string().exactOptional().describe('Who last started or updated it'),
  token: z.string().exactOptional().describe('SUBJECT/ID of the token whose revocation suspends it'),
  tokenSigner: z.string().exactOptional().describe('The peer id of the member that issued or renewed that token'),
  web: z.literal(true).exactOptional().describe('The script names a web API'),
  ...settings,
})

const message = {
  method: z.string().min(1).max(64),
  arg: value.optional().describe('Any JSON of at most 128 KiB'),
  id: z.string().min(1).max(128).exactOptional().describe('A retry with the same id within five minutes counts once'),
  sentAt: z.int().min(0).exactOptional().describe('Unix milliseconds of the first try; a late retry is then refused'),
}
const timeoutMs = z.int().min(1).max(600_000).default(30_000).describe('How long to wait for answers')

const agentRow = z
  .object({
    name: z.string(),
    node: z.string(),
    state: z.enum(['awake', 'asleep', 'failing', 'unreachable', 'paused']),
    reason: z.string().nullable(),
    code: z.string().describe('The CID of the packed script'),
    generation: count,
    steps: count.describe('The committed steps'),
    waiting: count.describe('The messages in its mailbox'),
    failed: count.describe('The messages that were set aside'),
    settings: shownSettings,
  })
  .meta({ id: 'AgentRow' })
export type AgentRow = z.output<typeof agentRow>

const placed = z.object({ name: z.string(), node: z.string(), code: z.string(), generation: count })
const named = { resources: (params: { name: string }) => [params.name] }
const reading = { method: 'GET', policy: 'read', action: 'agent.read', ...named } as const
const changing = { method: 'POST', policy: 'admin', action: 'agent.write', subject: ['name'], ...named } as const
const uploading = { ...changing, maxBodyBytes: 5_242_880 } as const
/** Programs send messages too often for the journal. */
const calling = { ...changing, action: 'agent.call', isUnnoted: true } as const

export const startAgent = defineRoute({
  ...uploading,
  path: '/api/v1/agents/start',
  summary: 'Starts an agent. The caller must hold every right that it grants.',
  params: z.strictObject({ name, script, ...settings }),
  answers: { document: placed },
})

export const updateAgent = defineRoute({
  ...uploading,
  path: '/api/v1/agents/update',
  summary: 'Replaces the script or some settings of an agent between two steps. Its state stays.',
  params: z.strictObject(changes),
  answers: { document: placed },
})

export const moveAgent = defineRoute({
  ...changing,
  path: '/api/v1/agents/move',
  summary: 'Gives an agent to another member of the cell.',
  params: z.strictObject({ name: member, node: peer.exactOptional() }),
  answers: { document: placed },
})

const pausing = {
  ...changing,
  params: z.strictObject({ name: member }),
  answers: { document: z.object({ name: z.string(), isPaused: z.boolean() }) },
}

export const pauseAgent = defineRoute({
  ...pausing,
  path: '/api/v1/agents/pause',
  summary: 'Pauses an agent. It keeps its state and timers, and its mailbox still accepts messages.',
})

export const resumeAgent = defineRoute({
  ...pausing,
  path: '/api/v1/agents/resume',
  summary: 'Lets a paused agent run again.',
})

export const stopAgent = defineRoute({
  ...changing,
  path: '/api/v1/agents/stop',
  summary: 'Stops an agent, and deletes its state, timers and messages.',
  params: z.strictObject({ name }),
  answers: { document: z.object({ name: z.string(), unhandled: count }) },
})

export const askAgent = defineRoute({
  ...calling,
  path: '/api/v1/agents/ask',
  peers: { from: 'cell' },
  summary: 'Calls a method of an agent, and returns its reply once the step is committed.',
  params: z.strictObject({ name: member, ...message, timeoutMs }),
  answers: { document: z.object({ reply: value }) },
})

const suspension = z.string().exactOptional().describe('Why it is suspended, if it is')

export const sendToAgent = defineRoute({
  ...calling,
  path: '/api/v1/agents/send',
  peers: { from: 'cell' },
  summary: 'Stores a message in the mailbox of an agent.',
  params: z.strictObject({ name: member, ...message }),
  answers: { document: z.object({ name: z.string(), isRepeated: z.boolean(), suspension }) },
})

export const listAgents = defineRoute({
  ...reading,
  path: '/api/v1/agents',
  resources: () => [],
  peers: { from: 'cell' },
  summary: 'Lists the agents that belong to no collective, or the members of one.',
  params: z.strictObject({ collective: name.exactOptional().describe('List the members of this collective'), stale }),
  answers: { document: z.object({ agents: z.array(agentRow), stale: staleMark }) },
})

export const showAgent = defineRoute({
  ...reading,
  path: '/api/v1/agents/get',
  peers: { from: 'cell' },
  summary: 'Returns an agent with its state and timers.',
  params: z.strictObject({ name: member, stale }),
  answers: {
    document: z.object({
      agent: agentRow,
      state: z.record(z.string(), value),
      timers: z.array(z.object({ name: z.string(), at: isoTime })),
      stale: staleMark,
    }),
  },
})

export const readAgentLogs = defineRoute({
  ...reading,
  path: '/api/v1/agents/logs',
  peers: { from: 'cell' },
  summary: 'Returns the last lines that an agent has logged on its current node.',
  params: z.strictObject({ name: member, after: z.number().min(0).default(0).describe('The cursor of a line') }),
  answers: {
    document: z.object({ lines: z.array(z.object({ cursor: z.number(), time: isoTime, text: z.string() })) }),
  },
})

const failedRow = z.object({
  id: z.string(),
  time: isoTime,
  kind: z.enum(['message', 'effect']),
  method: z.string().describe('The method of a message, or the skill of an effect'),
  arg: value,
  reason: z.string(),
})

export const listFailed = defineRoute({
  ...reading,
  path: '/api/v1/agents/failed',
  peers: { from: 'cell' },
  summary: 'Lists the messages and effects of an agent that were set aside.',
  params: z.strictObject({ name: member, stale }),
  answers: { document: z.object({ failed: z.array(failedRow), stale: staleMark }) },
})

export const retryFailed = defineRoute({
  ...changing,
  path: '/api/v1/agents/retry',
  summary: 'Queues messages and effects that were set aside again, or drops them.',
  params: z.strictObject({
    name: member,
    id: z
      .string()
      .regex(/^[a-z0-9]{1,10}$/)
      .exactOptional()
      .describe('The id of one message or effect; the default is all'),
    drop: z.boolean().exactOptional().describe('Delete them instead'),
  }),
  answers: { document: z.object({ count, isDropped: z.boolean() }) },
})

const size = z.int().min(0).max(MAX_MEMBERS).describe('The number of members')
const scaling = z
  .object({
    min: count,
    max: count,
    perMember: count,
    active: count.describe('The members that get messages from the queue; the others rest'),
    waiting: count.describe('The messages in the queue and in the mailboxes'),
  })
  .exactOptional()
  .describe('Present if it scales by itself')
const collectiveRow = z
  .object({ name: z.string(), count, members: count, code: z.string(), settings: shownSettings, suspension, scaling })
  .meta({ id: 'CollectiveRow' })
export type CollectiveRow = z.output<typeof collectiveRow>

export const startCollective = defineRoute({
  ...uploading,
  path: '/api/v1/collectives/start',
  summary: 'Starts a group of agents with the same script.',
  params: z.strictObject({ name, count: size, script, ...settings }),
  answers: { document: collectiveRow },
})

export const updateCollective = defineRoute({
  ...uploading,
  path: '/api/v1/collectives/update',
  summary: 'Replaces the script or some settings of all members.',
  params: z.strictObject(changes),
  answers: { document: collectiveRow },
})

export const scaleCollective = defineRoute({
  ...changing,
  action: 'collective.scale',
  path: '/api/v1/collectives/scale',
  summary: 'Changes the number of members. Those that are removed lose their state.',
  params: z.strictObject({ name, count: size }),
  answers: { document: collectiveRow },
})

export const autoscaleCollective = defineRoute({
  ...changing,
  action: 'collective.scale',
  path: '/api/v1/collectives/autoscale',
  summary: 'Gives a collective a queue, and lets it scale between bounds by its waiting messages.',
  params: z.strictObject({
    name,
    min: size.min(1).exactOptional().describe('The minimum number of active members; 1 by default'),
    max: size.min(1).exactOptional().describe('The maximum number of members'),
    perMember: z
      .int()
      .min(1)
      .max(MAX_QUEUE)
      .exactOptional()
      .describe('Waiting messages for each active member; 10 by default'),
    off: z.boolean().exactOptional().describe('Stop scaling, and keep all members'),
  }),
  answers: { document: collectiveRow },
})

export const sendToCollective = defineRoute({
  ...calling,
  path: '/api/v1/collectives/send',
  peers: { from: 'cell' },
  summary: 'Stores a message in the queue of a collective that scales by itself. One member handles it.',
  params: z.strictObject({ name, ...message }),
  answers: { document: z.object({ name: z.string(), isRepeated: z.boolean() }) },
})

export const stopCollective = defineRoute({
  ...changing,
  path: '/api/v1/collectives/stop',
  summary: 'Stops all members, and deletes their state.',
  params: z.strictObject({ name }),
  answers: { document: z.object({ name: z.string(), members: count }) },
})

export const listCollectives = defineRoute({
  ...reading,
  path: '/api/v1/collectives',
  resources: () => [],
  peers: { from: 'cell' },
  summary: 'Lists the collectives.',
  params: z.strictObject({ stale }),
  answers: { document: z.object({ collectives: z.array(collectiveRow), stale: staleMark }) },
})

export const VOTES = ['all', 'first', 'median', 'majority'] as const
const asked = { member: z.string(), item: count.exactOptional().describe('The position in `each`') }
const verdict = z.object({
  vote: z.enum(VOTES),
  isDecided: z.boolean(),
  answer: value.describe('null without a decision'),
  asked: count,
  votes: count.describe('The answers on which the result rests'),
  tally: z.array(z.object({ answer: value, votes: count })).describe('The 20 most frequent answers'),
  answers: z.array(z.object({ ...asked, answer: value })),
  missing: z.array(z.object({ ...asked, code: z.string(), message: z.string() })),
  cid: z.string().exactOptional().describe('With `pin`: the file that has the question, the answers and the result'),
})
export type Verdict = z.output<typeof verdict>

export const askCollective = defineRoute({
  ...calling,
  path: '/api/v1/collectives/ask',
  peers: { from: 'cell' },
  summary: 'Asks all members one question, or deals out items, and reduces the answers.',
  params: z.strictObject({
    name,
    ...message,
    each: z.array(value).min(1).max(10_000).exactOptional().describe('Arguments, each of which one member gets'),
    vote: z.enum(VOTES).default('all'),
    pin: z.boolean().exactOptional().describe('Pin the question, the answers and the result; it needs `pin.write`'),
    timeoutMs,
  }),
  answers: { document: verdict },
})

const question = z.object({ method: z.string(), arg: value.optional(), by: z.string(), time: isoTime, verdict })
export type Question = z.output<typeof question>

export const showQuestion = defineRoute({
  ...reading,
  path: '/api/v1/collectives/question',
  peers: { from: 'cell' },
  summary: 'Returns the last question that this node has put to a collective since it started, with the answers.',
  params: z.strictObject({ name }),
  answers: { document: z.object({ question: question.nullable() }) },
})
