/** The screens that the window shows until the node's page can take over. `../screen` draws them. */
import type { Preview } from '../../../node/mesh/membership/preview.ts'
import type { Awaited } from './saved.ts'
import { askToShare, FOR_A_SERVER, foreignSentence, sentenceFor, type Failure } from './sentences.ts'

export interface Screen {
  title: string
  paragraphs?: string[]
  problem?: string
  /** For whoever helps the person. */
  details?: string
  fields?: { name: 'link' | 'name'; label: string; value: string }[]
  directory?: { label: string; value: string; note: string }
  /** The state of the box "Start Kairos when I log in". */
  login?: boolean
  buttons?: { id: Action['id']; text: string }[]
  isBusy?: boolean
  /** Identifies the invitation that the screen shows. A click returns it. */
  offerId?: string
}

/** A click on a screen, with the values of its fields. */
export interface Action {
  id: 'link' | 'found' | 'create' | 'join' | 'chosen' | 'back' | 'retry' | 'port' | 'abandon' | 'later'
  link?: string
  name?: string
  directory?: string
  login?: boolean
  offerId?: string
}

/** What the person has entered so far. */
export interface Choices {
  name: string
  directory: string
  /** Whether the directory has files already. */
  hasFiles: boolean
  login: boolean
}

/** This computer, if it belongs to a mesh. */
export interface Membership {
  name: string
  cell: string
  allow?: readonly string[] | undefined
  folderIds: string[]
  /** Whether it has started a mesh that nobody has joined and that has no folder and no pin. */
  isUnused: boolean
  isAttached: boolean
}

/** `join` enters a mesh, and `add` redeems a ticket again for one more folder. */
export type Plan = 'join' | 'add' | 'nothing' | { refusal: string }

export function planFor({ memberOf, meshId, role, cell, allow, folder }: Preview, own: Membership | undefined): Plan {
  const isMember = memberOf?.meshId === meshId
  if (memberOf !== null && !isMember && (own?.isUnused !== true || own.isAttached))
    return { refusal: foreignSentence(memberOf.meshName) }
  if (!isMember) return role === 'light' ? 'join' : { refusal: FOR_A_SERVER }
  if (folder === null || own === undefined || own.folderIds.includes(folder.id)) return 'nothing'
  // The new certificate replaces the old one, so it must allow everything that the old one did.
  const losesNothing =
    allow?.includes('folder.sync') === true && own.allow?.every((one) => one.startsWith('folder.sync'))
  return losesNothing && own.cell === cell && !own.isAttached ? 'add' : { refusal: askToShare(folder.name, own.name) }
}

export const busy = (title: string): Screen => ({ title, isBusy: true })

export function welcome(link = ''): Screen {
  return {
    title: 'Welcome to Kairos',
    paragraphs: [
      'Kairos keeps folders in sync between your own computers and those of people you trust. Together they form a mesh.',
      'If somebody has sent you an invitation, click its link or paste it here.',
    ],
    fields: [{ name: 'link', label: 'Invitation link', value: link }],
    buttons: [
      { id: 'link', text: 'Continue' },
      { id: 'found', text: 'Start a new mesh' },
    ],
  }
}

export function founding({ name, login }: Choices): Screen {
  return {
    title: 'Start a new mesh',
    paragraphs: [
      'This computer will keep the mesh’s data, and the computers that you invite can sync only while it is on.',
      'It will accept connections from other computers, but only from those that you have invited.',
    ],
    fields: [{ name: 'name', label: 'Name of this computer', value: name }],
    login,
    buttons: [
      { id: 'create', text: 'Start the mesh' },
      { id: 'back', text: 'Back' },
    ],
  }
}

export function invitation(preview: Preview, plan: 'join' | 'add', choices: Choices): Screen {
  const { inviter, meshName, folder, memberOf } = preview
  const who = inviter.name ?? `A computer of “${preview.cell}”`
  const mesh = meshName === null ? 'its mesh' : `the mesh “${meshName}”`
  const use = folder?.as === 'reader' ? 'read its files, but your changes are not sent' : 'read and change its files'
  const fate = folder?.as === 'reader' ? 'stay on this computer' : 'be shared with the others'
  const note = choices.hasFiles ? `This folder is not empty. The files in it will ${fate}.` : ''
  return {
    title: folder === null ? `${who} invites you to ${mesh}` : `${who} invites you to the folder “${folder.name}”`,
    paragraphs: [
      ...(folder === null ? [] : [`The folder belongs to ${mesh}. You can ${use}.`]),
      'A folder is encrypted, so only the computers that it is shared with can read its files and their names. Other members ' +
        'see the name and address of this computer, and the sizes of files. Those of your cell can also read what you pin outside a folder. ' +
        'Nobody gets access to your other files.',
      ...(plan === 'join' && memberOf !== null
        ? [`This computer will leave its unused mesh “${memberOf.meshName}”.`]
        : []),
      'Continue only if you expected this invitation, because a sender can choose any name.',
    ],
    details: `The sender’s key is ${inviter.peerId}.`,
    ...(plan === 'join' && { fields: [{ name: 'name', label: 'Name of this computer', value: choices.name }] }),
    ...(folder !== null && { directory: { label: 'Keep the folder in', value: choices.directory, note } }),
    login: choices.login,
    buttons: [
      { id: 'join', text: plan === 'join' ? 'Join' : 'Add the folder' },
      { id: 'back', text: 'Cancel' },
    ],
  }
}

export function waiting({ name, inviter }: Awaited): Screen {
  return {
    ...busy(`Getting “${name}”`),
    paragraphs: [`The folder arrives as soon as ${inviter} is online. You can close this window.`],
    buttons: [
      { id: 'later', text: 'Wait in the background' },
      { id: 'abandon', text: 'Stop waiting' },
    ],
  }
}

export function elsewhere({ name, directory }: Awaited, failure: Failure): Screen {
  return {
    title: `Where do you want to keep “${name}”?`,
    ...problemOf(failure),
    directory: { label: 'Keep the folder in', value: directory, note: '' },
    buttons: [
      { id: 'retry', text: 'Try again' },
      { id: 'abandon', text: 'Cancel' },
    ],
  }
}

export function refused(problem: string): Screen {
  return { title: 'This link cannot be used', problem, buttons: [{ id: 'back', text: 'OK' }] }
}

export function stopped(failure: Failure): Screen {
  const port = failure.code === 'E_PORT_TAKEN' ? [{ id: 'port' as const, text: 'Use another port' }] : []
  return { title: 'Kairos has stopped', ...problemOf(failure), buttons: [...port, { id: 'retry', text: 'Try again' }] }
}

export function problemOf(failure: Failure): Pick<Screen, 'problem' | 'details'> {
  const { code, message, hint } = failure
  return { problem: sentenceFor(failure), details: `${code}: ${message}${hint === undefined ? '' : ` (${hint})`}` }
}
