// Entries as sentences. The page and `journal ls` both use this file, so it must run in a browser.
import { DEEDS } from './deeds.ts'
import type { CallState, JournalRow } from './schemas.ts'

type Data = JournalRow['data']
type SyncValue = { source: string; value: number }
/** Unlike `string`, this lets the tables below keep the types of their texts. */
type AnyText = '' | (string & {})
/** A text, and the values for its `{0}`, `{1}` and so on. */
type Said<Text extends string = AnyText> = readonly [text: Text, ...values: unknown[]]

const shortCid = (cid: unknown): string => `${String(cid).slice(0, 8)}…${String(cid).slice(-6)}`
const pinOf = ({ name, cid }: Data): string => (name ? `${name} (${shortCid(cid)})` : shortCid(cid))
const messageIn = (error: unknown): unknown => (error as Data | undefined)?.['message']
const shortId = (id: unknown): string => String(id).slice(0, 12)
/** The name of a journal ends in its node's peer id. */
const ownerOf = (origin: unknown): unknown => String(origin).split('/').at(-1)
const lengthOf = (square: unknown): string => (typeof square === 'number' ? Math.sqrt(square).toFixed(2) : '-')

const MOVES = {
  lost: 'The cell began to replace copies that were lost',
  draining: 'The cell began to move copies off a member that is being drained',
  below_min: 'The cell began to copy pins that had too few copies',
  above_max: 'The cell began to drop copies of pins that had too many',
  everywhere: 'The cell began to copy pins that every member must hold',
  rebalance: 'The cell began to spread copies more evenly',
  proof_failed: 'The cell began to replace copies that had failed their proof',
} as const

/** The sentences of events, by their type and, where a type has several, by their `change`, `state` or `type`. */
const EVENTS = {
  'node started': () => ['The node started'],
  'node stopped': () => ['The node stopped'],
  'node failed': () => ['The node failed'],
  'peer.connected': ({ peerId }) => ['{0} connected', peerId],
  'peer.disconnected': ({ peerId }) => ['{0} disconnected', peerId],
  'peer.banned': ({ peerId }) => ['{0} was banned for a while', peerId],
  'peer.revoked': ({ peerId, name }) => ['{0} was removed from the mesh', name ?? peerId],
  'peer.refused': ({ peerId = '?', side, message }) =>
    side === 'remote'
      ? ['{0} refused this node: {1}', peerId, message]
      : ['This node refused {0}: {1}', peerId, message],
  'cell leader': ({ peerId }) => (peerId ? ['{0} leads the cell', peerId] : ['The cell has no leader']),
  'cell joined': ({ peerId }) => ['{0} joined the cell', peerId],
  'cell promoted': ({ peerId }) => ['{0} votes in the cell', peerId],
  'cell removed': ({ peerId }) => ['{0} left the cell', peerId],
  'cell recovered': () => ['The cell is working again on this node'],
  'cell problem': ({ message }) => ['The cell is not working on this node: {0}', message],
  quarantine: ({ name, isQuarantined }) =>
    isQuarantined ? ['{0} keeps losing contact, and is in quarantine', name] : ['The quarantine of {0} ended', name],
  'pin agreed': (data) => ['{0} was added to the pinset', pinOf(data)],
  'pin removed': (data) => ['{0} was removed from the pinset', pinOf(data)],
  'pin pinned': (data) => ['{0} was pinned on this node', pinOf(data)],
  'pin unpinned': (data) => ['{0} was unpinned on this node', pinOf(data)],
  'pin failed': (data) => ['{0} could not be pinned on this node: {1}', pinOf(data), data['reason']],
  'pin moved': ({ reason }) => [MOVES[reason as keyof typeof MOVES] ?? 'The cell began to move copies of pins'],
  'pin replaced': () => ['This node took over the whole pinset of its cell'],
  'name set': ({ name, cid }) => ['The name {0} points to {1}', name, shortCid(cid)],
  'name removed': ({ name }) => ['The name {0} was removed', name],
  'name published': ({ name, ipns }) => ['The name {0} is published as {1}', name, ipns],
  'name unpublished': ({ name }) => ['The name {0} is no longer published', name],
  folder: ({ id, state }) => ['The state of the folder {0} is now: {1}', shortId(id), state],
  'alert pending': ({ text }) => ['An alert is pending: {0}', text],
  'alert firing': ({ text }) => ['An alert fired: {0}', text],
  'alert resolved': ({ text }) => ['An alert ended: {0}', text],
  'alert cleared': ({ text }) => ['A pending alert ended before it fired: {0}', text],
  'alert silenced': ({ id, text }) => ['The alert {0} was silenced {1}', id, text],
  'alert unsilenced': ({ id }) => ['The alert {0} is no longer silenced', id],
  'alert over-budget': ({ id, text }) => ['The alert {0} was held back: {1}', id, text],
  'signal loop': () => ['The recording of the signal began again'],
  'signal end': ({ readings }) => ['The signal ended after {0} readings', readings],
  'signal bad-sample': ({ line, error }) => ['Line {0} of the signal was left out: {1}', line, messageIn(error)],
  'signal failed': ({ error }) => ['The signal failed: {0}', messageIn(error)],
  collapse: ({ scope, collapsed }) => {
    if (scope === 'mesh')
      return [collapsed ? 'The sensors of the mesh locked' : 'The sensors of the mesh lost their lock']
    return [collapsed ? 'This node’s T_sync reached the threshold' : 'This node’s T_sync fell below the threshold']
  },
  clocks: ({ tSync, signed }) => {
    const own = typeof tSync === 'number' ? tSync.toFixed(2) : '-'
    const { tGlobal, epoch } = (signed ?? {}) as Data
    return typeof tGlobal === 'number'
      ? ['This node’s clock had T_sync {0}, and epoch {2} signed T_global {1}', own, tGlobal.toFixed(2), epoch]
      : ['This node’s clock had T_sync {0}', own]
  },
  lock: ({ signal, locked }) =>
    locked ? ['The signal {0} fell into step', signal] : ['The signal {0} fell out of step', signal],
  disturbance: ({ signal }) => ['The signal {0} was disturbed', signal],
  excursion: ({ signal, end }) =>
    end ? ['An event of the signal {0} ended', signal] : ['The signal {0} left its normal range', signal],
  'motion opened': ({ id }) => ['The motion {0} was proposed', shortId(id)],
  'motion voted': ({ id }) => ['An operator voted on the motion {0}', shortId(id)],
  'motion carried': ({ id }) => ['The motion {0} passed', shortId(id)],
  'motion holds': ({ id }) => ['The motion {0} took effect', shortId(id)],
  'motion closed': ({ id, state, text }) => {
    if (state === 'defeated') return ['The motion {0} was voted down: {1}', shortId(id), text]
    if (state === 'withdrawn') return ['The motion {0} was withdrawn: {1}', shortId(id), text]
    if (state === 'lapsed') return ['The motion {0} lapsed: {1}', shortId(id), text]
    return ['The motion {0} ended without passing', shortId(id)]
  },
  equivocation: ({ peerId, height }) => ['{0} contradicted itself in epoch {1}', peerId, height],
  job: ({ name, id, state }) => ['The state of the job {0} is now: {1}', name || shortId(id), state],
  update: ({ what, version }) => ['The update to {0}: {1}', version, what],
  'token issued': ({ subject }) => ['A token was issued for {0}', subject],
  'token renewed': ({ subject }) => ['A token of {0} was renewed', subject],
  'token revoked': ({ subject, id }) => ['A token of {0} was revoked', subject ?? shortId(id)],
  policy: () => ['The policy of the cell was changed'],
  'chaos begun': ({ fault }) => ['An experiment began: {0}', fault],
  'chaos ended': () => ['An experiment ended'],
  'chaos report': ({ recoverySeconds: seconds }) =>
    typeof seconds === 'number'
      ? ['The node recovered from an experiment in {0} s', Math.round(seconds)]
      : ['The node was not seen to recover from an experiment'],
  'log signed': ({ origin }) => ['This node cosigned the log {0}', origin],
  'log rewritten': ({ origin }) => ['The log {0} was rewritten', origin],
  snapshot: ({ note }) => (note ? ['A memory snapshot was taken: {0}', note] : ['A memory snapshot was taken']),
  'snapshot.block': ({ index, cid }) => ['The snapshot of entry {0} has the block {1}', index, shortCid(cid)],
  calls: ({ writes, reads, seconds }) => [
    'Calls without an entry of their own in {2} s: {0} to write, {1} to read',
    writes,
    reads,
    seconds,
  ],
  observation: ({ from, size, found }) =>
    Array.isArray(found)
      ? ['The node checked its own journal, and found that {0}', found.join('; ')]
      : ['The node read back its entries {0} to {1}, and found them whole', from, Number(size) - 1],
  'gate open': ({ what, signal, epoch }) => [
    'Epoch {2} opened the gate of {0} with a lock of {1}',
    what,
    signal,
    epoch,
  ],
  'gate closed': ({ what, epoch, reason }) => ['The gate of {0} was closed in epoch {1}: {2}', what, epoch, reason],
  share: ({ cell, name, label }) => ['{0} now shares {1} with this cell', cell, label ?? name],
  'journal.conflict': ({ name }) => ['The journal of {0} contradicts this node’s copy of it', name],
  'journal.gap': () => ['The node had ended without stopping properly'],
  'journal.lost': () => ['The journal lost its newest entries'],
  'journal.behind': () => ['A witness knew later entries, so the node began a new journal'],
  'journal.renewed': () => ['The node began a new journal, as its operator asked'],
} as const satisfies Record<string, (data: Data) => Said>

const OTHERS = {
  call: ({ caller = '?', subject, outcome }, deed) => {
    const what = `${deed}${subject ? ` (${subject})` : ''}`
    return outcome === 'ok' ? ['{1}, by {0}', caller, what] : ['{1}, by {0}, failed with {2}', caller, what, outcome]
  },
  seen: ({ origin, size }) => ['This node checked {1} entries of the journal of {0}', ownerOf(origin), size],
  phase: ({ magnitudeSquared, mesh, tSync, tGlobal }) => {
    const [own, signed] = [tSync, tGlobal] as (SyncValue | null | undefined)[]
    const valueOf = (source: string, one?: SyncValue | null) => (one?.source === source ? one.value.toFixed(2) : '-')
    if (signed?.source === 'sensors')
      return ['The sensors had T_sync {0} and T_global {1}', valueOf('sensors', own), valueOf('sensors', signed)]
    if (signed && own?.source === 'sensors')
      return [
        'The sensor had T_sync {0}, and the clocks had T_global {1}',
        valueOf('sensors', own),
        valueOf('clocks', signed),
      ]
    if (signed || own?.source === 'clocks')
      return ['The clocks had T_sync {0} and T_global {1}', valueOf('clocks', own), valueOf('clocks', signed)]
    const { isUnknown, magnitudeSquared: global } = (mesh ?? {}) as Data
    if ((isUnknown || !mesh) && magnitudeSquared === null) return ['This node knew of no sensor']
    return [
      'The sensors had T_sync {0} and T_global {1}',
      lengthOf(magnitudeSquared),
      lengthOf(isUnknown ? null : global),
    ]
  },
  event: (data, type) => ['The node noted the event “{0}” ({1})', type, listValues(data)],
} as const satisfies Record<JournalRow['kind'], (data: Data, type: string) => Said>

const STATES = {
  clocks: (...values) => ['The clock had T_sync {0} before and {1} after, in epoch {2}', ...values],
  sensor: (...values) => ['The sensor had T_sync {0} before and {1} after, in epoch {2}', ...values],
} as const satisfies Record<CallState['source'], (...values: unknown[]) => Said>

type TextsOf<Table extends Record<string, (...args: never[]) => Said>> = ReturnType<Table[keyof Table]>[0]
/** The English texts, which are the keys of the page's translations. */
type Sentence =
  | TextsOf<typeof EVENTS>
  | TextsOf<typeof OTHERS>
  | TextsOf<typeof STATES>
  | NonNullable<ReturnType<typeof describeLabel>>[0]
type Wording = (text: Sentence, ...values: readonly unknown[]) => string

const inEnglish: Wording = (text, ...values) => text.replace(/\{(\d)\}/g, (_, at) => String(values[Number(at)]))

/** Returns a sentence without its full stop. It may hold peer ids and the text of peers, which the caller must make safe. */
export function describeEntry({ kind, type, data }: JournalRow, word = inEnglish): string {
  const keys = kind === 'event' ? [`${type} ${data['change'] ?? data['state'] ?? data['type']}`, type] : []
  const key = keys.find((one) => Object.hasOwn(EVENTS, one)) as keyof typeof EVENTS | undefined
  const route = type.replace('/api/v1/', '')
  const label = route === 'members/label' ? describeLabel(data['subject']) : undefined
  const say = ([text, ...values]: Said<Sentence>): string => word(text, ...values)
  if (label !== undefined) return say(OTHERS.call({ ...data, subject: null }, say(label)))
  // Only the deeds that the page offers are translated. The others stay English, as the node's messages do.
  const what = kind !== 'call' ? type : Object.hasOwn(DEEDS, route) ? word(DEEDS[route] as Sentence) : route
  return say(key === undefined ? OTHERS[kind](data, what) : EVENTS[key](data))
}

/** An entry of an earlier release names only the member. */
function describeLabel(subject: unknown) {
  const [, peer, key, value] = /^(\S+) (\S+)(?: (.*))?$/.exec(String(subject)) ?? []
  if (key === undefined) return undefined
  return value === undefined
    ? (['Removing the label {1} of {0}', peer, key] as const)
    : (['Setting the label {1} of {0} to {2}', peer, key, value] as const)
}

/** Returns the sentence about the state in which a call happened. */
export function describeState({ source, before, after, epoch }: CallState, word = inEnglish): string {
  const [text, ...values] = STATES[source](before?.toFixed(2) ?? '-', after?.toFixed(2) ?? '-', epoch)
  return word(text, ...values)
}

function listValues(data: Data): string {
  const text = (value: unknown): string => (typeof value === 'object' ? JSON.stringify(value) : String(value))
  return Object.entries(data)
    .map(([name, value]) => `${name} ${text(value)}`)
    .join(', ')
}
