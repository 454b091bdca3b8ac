/**
 * A guest does not get the keyring, because that opens the folder's past. It gets each identity from the access list
 * that brought it, and the folder's settings from a stanza in the header of `keys.age`.
 */
import type { Identity } from '../../../../base/age/age-keys.ts'
import { decrypt, derive, encrypt } from '../../../../base/age/age.ts'
import { invalid } from './unixfs.ts'

/** The version of the form that keeps the past from guests. A folder takes it with its first guest. */
export const GUEST_FORMAT = 2

const GUEST_MARK = /^age-encryption\.org\/v1\n-> guest (\d{1,9})\n/
const SETTINGS_MARK = /^age-encryption\.org\/v1\n-> guest-settings ([\w-]+)\n/
const OWNER_MARK = /^age-encryption\.org\/v1\n-> owner\n/
const MAX_MARK_BYTES = 4096

const markIn = (file: Uint8Array, mark: RegExp): RegExpExecArray | null =>
  mark.exec(Buffer.from(file.subarray(0, MAX_MARK_BYTES)).toString('latin1'))

/** Returns the number of the identity that is sealed to a guest, or undefined if the node gets the whole keyring. */
export const guestIdentityIn = (sealed: Uint8Array): string | undefined => markIn(sealed, GUEST_MARK)?.[1]

export const sealToGuest = (identities: readonly Identity[], recipient: Uint8Array): Buffer =>
  encrypt(identities[0]!.secret, [recipient], `guest ${identities.length}`)

/**
 * Owners get the seed of the keyring's key. Release 0.9.0 cannot use that, which is intended: its next access list
 * would give the keyring to every guest.
 */
export const sealToOwner = (seed: Uint8Array, recipient: Uint8Array): Buffer => encrypt(seed, [recipient], 'owner')

export const secretOfSeed = (seed: Uint8Array): Buffer => derive(seed, new Uint8Array(), 'kairos/folder-keyring/2')

/** Returns the secret that opens the keyring, from the entry of a node that is no guest. */
export function unsealSecret(sealed: Uint8Array, own: Identity): Buffer {
  const secret = decrypt(sealed, [own])
  return markIn(sealed, OWNER_MARK) === null ? secret : secretOfSeed(secret)
}

export const markWithSettings = (text: string, { recipient }: Identity): string =>
  `guest-settings ${encrypt(Buffer.from(text), [recipient]).toString('base64url')}`

export function settingsIn(keyringFile: Uint8Array, current: Identity): string {
  const settings = markIn(keyringFile, SETTINGS_MARK)?.[1]
  if (settings === undefined) throw invalid('the keyring has no settings for guests')
  return decrypt(Buffer.from(settings, 'base64url'), [current]).toString()
}
