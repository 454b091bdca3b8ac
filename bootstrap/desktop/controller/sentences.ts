/** Says what went wrong in words that a person without technical knowledge can act on. */
import type { ErrorDetails } from '../../../protocols/shared/errors.ts'

/** An error as `kairos --json` and the API report it. */
export interface Failure {
  code: string
  message: string
  hint?: string | undefined
  details?: ErrorDetails | undefined
}

const NEW_LINK = 'Ask the person who invited you for a new link.'
const DISK_FULL = 'The disk of this computer is full. Delete or move some files, and Kairos will continue.'
const NO_ANSWER =
  'The computer that invited you does not answer. Check your connection, ask the sender to switch that computer on, and try again.'
const DAMAGED =
  'Kairos cannot read its own data. Your folders are not affected. Ask whoever looks after your mesh for help.'

const SENTENCES: Readonly<Record<string, string>> = {
  E_TICKET_ALTERED: 'This link is incomplete or damaged. Copy the whole link, or ask the sender to send it again.',
  E_TICKET_EXPIRED: `This invitation has expired. ${NEW_LINK}`,
  E_TICKET_USED: `This invitation has already been used. ${NEW_LINK}`,
  E_TICKET_VOID: `This invitation is no longer valid. ${NEW_LINK}`,
  E_TICKET_RIGHTS: `The sender may no longer invite anybody. Ask another member for a new link.`,
  E_TICKET_MESH: `The computer that this link names now belongs to another mesh. ${NEW_LINK}`,
  E_MESH_MISMATCH: `The computer that this link names now belongs to another mesh. ${NEW_LINK}`,
  E_ISSUER_UNREACHABLE: NO_ANSWER,
  E_ADMISSION_TIMEOUT: NO_ANSWER,
  E_ADMISSION_UNAVAILABLE: NO_ANSWER,
  E_PASS_NO_ROUTE: NO_ANSWER,
  E_PASS_BUSY: NO_ANSWER,
  E_NAME_TAKEN: 'Another computer in this mesh already has this name. Enter a different name, and try again.',
  E_VERSION_UNSUPPORTED: 'The other computer runs a different version of Kairos. Update Kairos on both computers.',
  E_ALREADY_MEMBER:
    'This computer already belongs to another mesh, and can be in only one. Ask for a link to that mesh.',
  E_DISK_FULL: DISK_FULL,
  ENOSPC: DISK_FULL,
  EDQUOT: DISK_FULL,
  E_PORT_TAKEN:
    'Another program is using a network port that Kairos needs. Close that program, or let Kairos use another port.',
  E_STORAGE_UNWRITABLE: 'Kairos may not save its own data. Make sure that you can save files in your home folder.',
  E_MEMBERSHIP_CORRUPT: DAMAGED,
  E_CONFIG_INVALID: 'A setting of Kairos is wrong. Correct the setting that is named below, and try again.',
  E_LOCKED: 'Another copy of Kairos is running and does not answer. Wait a moment, or restart the computer.',
  E_NODE_UNREACHABLE: 'Kairos does not answer. Wait a moment, or quit Kairos and open it again.',
}

export const NOT_A_LINK = 'This is not a Kairos invitation. An invitation is a link that begins with kairos://join/.'
export const BAD_NAME = 'Give this computer a name of up to 64 letters and digits.'
export const FOR_A_SERVER =
  'This invitation is for a server that is always on. Ask the sender for a link for a laptop (a “light” node).'

export function sentenceFor({ code, details }: Failure): string {
  if (code === 'E_FOLDER_PATH') return folderSentence(details)
  return SENTENCES[code] ?? 'Something went wrong in Kairos. Try again. If it keeps happening, restart the computer.'
}

function folderSentence(details: Failure['details']): string {
  return details?.kind === 'overlap'
    ? 'Kairos already uses this folder, or one inside or around it. Choose another folder.'
    : 'Kairos cannot save files in this folder. Choose another one, for example in your home folder.'
}

export function foreignSentence(ownMesh: string): string {
  return (
    `This invitation is for another mesh. This computer already belongs to “${ownMesh}”, and can be in only one. ` +
    `Ask the sender to join “${ownMesh}” and to share the folder there.`
  )
}

export function askToShare(folder: string, computer: string): string {
  return `This computer is already a member. Ask the sender to share “${folder}” with the computer “${computer}”.`
}

/**
 * @param cause - why a folder has failed or skips a file
 * @returns undefined if the disk is not the cause
 */
export function diskSentence(cause: string): string | undefined {
  if (cause === 'disk-full') return DISK_FULL
  if (cause === 'disk-denied')
    return 'Kairos may not read or save some files in this folder. Allow yourself to change the folder and its files.'
  if (cause === 'marker-missing')
    return 'The folder was moved or its disk is not connected. Put the folder back, or connect the disk.'
  return undefined
}

export function failureOf(error: unknown): Failure {
  const { code = 'E_INTERNAL', message = String(error), hint, details } = error as Partial<Failure>
  return { code, message, hint, details }
}
