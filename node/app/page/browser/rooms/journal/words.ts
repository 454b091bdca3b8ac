import type { JournalRow } from '../../../../../sensing/journal/schemas.ts'
import { shortCid } from '../../format.ts'
import { t } from '../../words.ts'

type Data = JournalRow['data']

const pinned = ({ name, cid }: Data): string => (name ? `${name} (${short(cid)})` : short(cid))
const short = (cid: unknown): string => shortCid(String(cid))

/** Texts for events that can report several kinds of change, by type and change. */
const CHANGES: Readonly<Record<string, (data: Data) => string>> = {
  'pin agreed': (data) => t('{0} was added to the pinset', pinned(data)),
  'pin removed': (data) => t('{0} was removed from the pinset', pinned(data)),
  'pin pinned': (data) => t('{0} was pinned on this node', pinned(data)),
  'pin unpinned': (data) => t('{0} was unpinned on this node', pinned(data)),
  'pin failed': (data) => t('{0} could not be pinned on this node: {1}', pinned(data), data['reason']),
  'cell leader': ({ peerId }) => (peerId ? t('{0} leads the cell', peerId) : t('The cell has no leader')),
  'cell joined': ({ peerId }) => t('{0} joined the cell', peerId),
  'cell promoted': ({ peerId }) => t('{0} votes in the cell', peerId),
  'cell removed': ({ peerId }) => t('{0} left the cell', peerId),
  'cell recovered': () => t('The cell is working again on this node'),
  'cell problem': ({ message }) => t('The cell is not working on this node: {0}', message),
  'alert pending': ({ text }) => t('An alert is pending: {0}', text),
  'alert firing': ({ text }) => t('An alert fired: {0}', text),
  'alert resolved': ({ text }) => t('An alert ended: {0}', text),
  'name set': ({ name, cid }) => t('The name {0} points to {1}', name, short(cid)),
  'name removed': ({ name }) => t('The name {0} was removed', name),
  'name published': ({ name, ipns }) => t('The name {0} is published as {1}', name, ipns),
  'name unpublished': ({ name }) => t('The name {0} is no longer published', name),
}

/** Texts that describe an event better than the entry's own words. */
const WORDS: Readonly<Record<string, (data: Data) => string>> = {
  'peer.connected': ({ peerId }) => t('{0} connected', peerId),
  'peer.disconnected': ({ peerId }) => t('{0} went', peerId),
  'peer.refused': ({ peerId, side, message }) =>
    `${side === 'remote' ? t('{0} refused this node', peerId ?? t('A peer')) : t('Refused {0}', peerId ?? t('a peer'))}: ${message}`,
  collapse: ({ scope, collapsed }) =>
    scope === 'mesh'
      ? t(collapsed === true ? 'The mesh became phase-locked' : 'The mesh lost its lock')
      : t(collapsed === true ? 'This node’s signal became phase-locked' : 'This node’s signal lost its lock'),
  folder: ({ id, state }) => t('The state of the folder {0} is now: {1}', String(id).slice(0, 12), state),
  node: ({ state }) => t(state === 'started' ? 'The node started' : 'The node stopped'),
}

/** @param named - puts names in the place of peer ids */
export function wordsFor({ kind, type, data }: JournalRow, named: (text: string) => string): string {
  if (kind === 'call') {
    const caller = data['caller'] === undefined ? '' : ` (${data['caller']})`
    return named(`${type} ${data['subject'] ?? ''}: ${data['outcome']}${caller}`)
  }
  if (kind === 'seen')
    return named(t('Checked the journal of {0}: {1} entries', String(data['origin']).split('/').at(-1), data['size']))
  const own = kind === 'event' ? (WORDS[type] ?? CHANGES[`${type} ${data['change']}`])?.(data) : undefined
  return named(own ?? `${type}: ${valuesOf(data)}`)
}

function valuesOf(data: Data): string {
  const text = (value: unknown) => (typeof value === 'object' ? JSON.stringify(value) : String(value))
  return Object.entries(data)
    .map(([name, value]) => `${name} ${text(value)}`)
    .join(', ')
}
