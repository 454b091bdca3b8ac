/** The chain of signed access lists, and the keyring that each list names. */
import { hash } from 'node:crypto'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { ed25519 } from '@noble/curves/ed25519.js'
import { z } from 'zod'
import { elsewhere, quoted, suggest } from '../../../../../protocols/shared/advice.ts'
import { defineCodec, type Codec } from '../../../../../protocols/shared/codec.ts'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import { bytes } from '../../../../../protocols/shared/fields.ts'
import { memberId } from '../../../../../protocols/shared/peer-id.ts'
import { peerIdOf } from '../../../../../protocols/shared/peer-of-key.ts'
import { sign, verify } from '../../../../../protocols/shared/signature.ts'
import { BoundedMap } from '../../../../../protocols/shared/bounded.ts'
import { formatIdentity, identityOf, parseIdentities, type Identity } from '../../../../base/age/age-keys.ts'
import { decrypt, derive, encrypt } from '../../../../base/age/age.ts'
import { cutKeyOf } from './cuts.ts'
import { keysAfter, peerIdOfKey, type FurtherKey } from './further-keys.ts'
import {
  guestIdentityIn,
  markWithSettings,
  sealToGuest,
  sealToOwner,
  secretOfSeed,
  settingsIn,
  unsealSecret,
} from './guest-keys.ts'
import { getFile, invalid, putFile, type Get, type Put } from './unixfs.ts'

const DOMAIN = 'kairos/folder-access/1'
const NAME_COMMENT = '# folder: '
const LINKS_COMMENT = '# symbolic links: '
const DIRECT_COMMENT = '# direct sync: '
const HOME_COMMENT = '# home: '
const SHARED_COMMENT = '# shared identities: '
const CUT_KEY_COMMENT = '# cut key: '
const MAX_NODES = 64
/** A host takes the hashes of this many lists. */
export const MAX_LISTS = 4096

const roles = z.enum(['owner', 'writer', 'reader'])
export const signed = z.strictObject({ body: bytes(1, 32_768), signer: bytes(32), signature: bytes(64) })
const list = z.strictObject({
  previous: z.string().length(64).nullable(),
  /** The age recipient of the recovery key. */
  recovery: bytes(32),
  keyring: z.string().max(128),
  members: z.array(z.strictObject({ peerId: z.string().max(64), role: roles, sealed: bytes(1, 320) })).max(MAX_NODES),
})
const listCodec = defineCodec('access list', 32_768, list)
const chainCodec = defineCodec('access lists', 16_777_216, z.array(signed).min(1).max(MAX_LISTS))

export interface Member {
  peerId: string
  role: z.infer<typeof roles>
  /** It marks a further recovery key in the list that adds it. */
  mark?: string
  /** The node gets only the identities from this list on. If this is absent, it stays what it was. */
  isGuest?: boolean
}

export interface Keyring {
  /** The folder's name is stored only here, so that hosts do not learn it. */
  name: string
  /** The folder's identities, newest first. The first is the one for new writes. A guest lacks those of the past. */
  identities: readonly Identity[]
  /** The number of identities since the last invitation of a guest. It is absent until the folder has had one. */
  shared?: number | undefined
  /** Only a guest has it, in place of the oldest identity. */
  cutKey?: Uint8Array
  /** Symbolic links are synced. Only an owner can change this, because an access list names the keyring. */
  syncsLinks?: boolean
  /** Whether writers may hand files to each other. It is absent until an owner has chosen. */
  isDirect?: boolean | undefined
  /** The cell to which an owner has moved the folder. It is absent while the folder is in its first home. */
  home?: string | undefined
}

/** The newest list of a chain that has been verified. */
export interface Access extends z.infer<typeof list> {
  cid: string
  lists: z.infer<typeof signed>[]
  /** The hashes of all lists, oldest first. The first is the folder's id. */
  hashes: string[]
  /** The public key that signed the first list. Hosts find the folder by it. */
  recoveryKey: Uint8Array
  /** The members that are further recovery keys. */
  keys: FurtherKey[]
  /** These keys and the revoked ones. */
  issued: FurtherKey[]
}

export function decodeAs<T>(codec: Codec<T>, encoded: Uint8Array): T {
  try {
    return codec.decode(encoded)
  } catch (error) {
    throw invalid(messageOf(error))
  }
}

export const roleOf = ({ members }: { members: readonly Member[] }, peerId: string): Member['role'] | undefined =>
  members.find((member) => member.peerId === peerId)?.role

/** Tells whether the list gives this node only the keys of a guest. */
export const hasGuest = ({ members }: Partial<Pick<Access, 'members'>>, peerId: string): boolean =>
  members?.some((member) => member.peerId === peerId && guestIdentityIn(member.sealed) !== undefined) === true

/** Returns the identities that every node of the folder has. They open all listings of the newest version. */
export const sharedIdentitiesOf = ({ identities, shared }: Keyring): readonly Identity[] => identities.slice(0, shared)

/** Counts the lists up to the last one that lacked this node. */
export const countListsBefore = ({ lists }: Access, peerId: string): number =>
  lists.findLastIndex(({ body }) => roleOf(listCodec.decode(body), peerId) === undefined) + 1

export const signingKeyOf = (recovery: Identity): Promise<Ed25519PrivateKey> =>
  generateKeyPairFromSeed('Ed25519', derive(recovery.secret, Buffer.alloc(0), 'kairos/folder-recovery/1'))

const REMEMBERED_CHAINS = 4
/** Every version repeats the whole chain, so the chains that were verified last are remembered, by their first signature. */
const verified = new BoundedMap<string, Access>(REMEMBERED_CHAINS)
const REMEMBERED_FROM_LISTS = 8

function verifyChain(cid: string, lists: Access['lists']): Access {
  const name = hash('sha256', lists[0]!.signature)
  const known = verified.get(name)
  const isSame = (one: Access['lists'][number], index: number): boolean =>
    index < lists.length &&
    (['body', 'signer', 'signature'] as const).every((field) => Buffer.compare(one[field], lists[index]![field]) === 0)
  const start = known?.lists.every(isSame) === true ? known : undefined
  const [hashes, issued] = [[...(start?.hashes ?? [])], new Set(start?.issued)]
  let newest: (z.infer<typeof list> & Pick<Access, 'keys'>) | undefined = start
  for (const { body, signer, signature } of lists.slice(hashes.length)) {
    if (!verify(signer, DOMAIN, body, signature)) throw invalid('an access list has a bad signature')
    const next = decodeAs(listCodec, body)
    if (next.previous !== (hashes.at(-1) ?? null)) throw invalid('an access list does not follow the one before it')
    if (newest !== undefined && roleOf(newest, peerIdOf(signer)) !== 'owner')
      throw invalid('an access list was not signed by an owner')
    if (newest !== undefined && Buffer.compare(newest.recovery, next.recovery) !== 0)
      throw invalid('an access list replaces the recovery key')
    // The hash covers the signer, so that nobody else can sign a first list with the same id.
    hashes.push(hash('sha256', Buffer.concat([signer, body])))
    newest = { ...next, keys: newest === undefined ? [] : keysAfter(newest, next.members, peerIdOf(signer)) }
    for (const key of newest.keys) issued.add(key)
  }
  const access = { ...newest!, cid, lists, hashes, recoveryKey: lists[0]!.signer, issued: [...issued] }
  if (lists.length > REMEMBERED_FROM_LISTS) verified.set(name, access)
  return access
}

export async function readAccess(get: Get, cid: string): Promise<Access> {
  return verifyChain(cid, decodeAs(chainCodec, await getFile(get, cid)))
}

export function recipientOf(peerId: string): Uint8Array {
  const peer = memberId(peerId)
  if (peer.type !== 'Ed25519') throw invalid(`${peerId} is not the peer id of a Kairos node`)
  return ed25519.utils.toMontgomery(peer.publicKey.raw)
}

export const identityOfNode = ({ raw }: Ed25519PrivateKey): Identity =>
  identityOf(ed25519.utils.toMontgomerySecret(raw.subarray(0, 32)))

/** Signs the next list. The recovery key signs the first, and an owner's node key each later one. */
export async function writeAccess(
  put: Put,
  signer: Ed25519PrivateKey,
  before: Pick<Access, 'lists' | 'hashes' | 'recovery'> & Partial<Pick<Access, 'keys' | 'members'>>,
  members: readonly Member[],
  keyring: Keyring,
): Promise<Access> {
  if (members.length > MAX_NODES || before.lists.length >= MAX_LISTS)
    throw new CodedError(
      'E_FOLDER_LIMIT',
      `a folder can have at most ${MAX_NODES} nodes and additional recovery keys together, and ${MAX_LISTS} access lists`,
    )
  const { identities, shared } = keyring
  // Without guests, the current identity opens the keyring.
  const seed = shared === undefined ? undefined : identityOf().secret
  const opener = seed === undefined ? identities[0]! : identityOf(secretOfSeed(seed))
  const settings = settingsOf(keyring)
  const text = Buffer.from([...settings, ...identities.map(formatIdentity), ''].join('\n'))
  const further = members
    .filter(({ peerId, mark }) => mark !== undefined || before.keys?.some((key) => key.peerId === peerId))
    .map(({ peerId }) => recipientOf(peerId))
  const sealedFor = ({ peerId, role, mark, isGuest }: Member): Uint8Array => {
    const recipient = recipientOf(peerId)
    if (seed === undefined) return encrypt(opener.secret, [recipient], mark)
    if (role === 'owner') return sealToOwner(seed, recipient)
    if (isGuest ?? hasGuest(before, peerId)) return sealToGuest(identities, recipient)
    return encrypt(opener.secret, [recipient], mark)
  }
  const forGuests = seed && markWithSettings([...settings, cutKeyLineOf(keyring), ''].join('\n'), identities[0]!)
  const body = listCodec.encode({
    previous: before.hashes.at(-1) ?? null,
    recovery: before.recovery,
    keyring: await putFile(put, encrypt(text, [before.recovery, opener.recipient, ...further], forGuests)),
    members: members.map((member) => ({ peerId: member.peerId, role: member.role, sealed: sealedFor(member) })),
  })
  const lists = [...before.lists, { body, signer: signer.publicKey.raw, signature: await sign(signer, DOMAIN, body) }]
  return verifyChain(await putFile(put, chainCodec.encode(lists)), lists)
}

function settingsOf({ name, syncsLinks, isDirect, home, shared }: Keyring): string[] {
  const comments = [`${NAME_COMMENT}${name}`, ...(syncsLinks ? [`${LINKS_COMMENT}on`] : [])]
  if (isDirect !== undefined) comments.push(`${DIRECT_COMMENT}${isDirect ? 'on' : 'off'}`)
  if (home !== undefined) comments.push(`${HOME_COMMENT}${home}`)
  if (shared !== undefined) comments.push(`${SHARED_COMMENT}${shared}`)
  return comments
}

const cutKeyLineOf = ({ identities }: Keyring): string =>
  `${CUT_KEY_COMMENT}${Buffer.from(cutKeyOf(identities.at(-1)!.secret)).toString('base64url')}`

function keyringOf(text: string, identities: readonly Identity[]): Keyring {
  const lines = text.split('\n')
  const valueOf = (comment: string) => lines.find((line) => line.startsWith(comment))?.slice(comment.length)
  const [direct, home, shared, cutKey] = [DIRECT_COMMENT, HOME_COMMENT, SHARED_COMMENT, CUT_KEY_COMMENT].map(valueOf)
  return {
    name: lines[0]!.slice(NAME_COMMENT.length),
    identities,
    ...(valueOf(LINKS_COMMENT) === 'on' && { syncsLinks: true }),
    ...(direct && { isDirect: direct === 'on' }),
    ...(home && { home }),
    ...(shared && { shared: Number(shared) }),
    ...(cutKey && { cutKey: Buffer.from(cutKey, 'base64url') }),
  }
}

/** Opens the keyring with the recovery key, or with the key that is sealed to the nodes that are no guests. */
async function openKeyring(get: Get, access: Access, key: Identity): Promise<Keyring> {
  const text = decrypt(await getFile(get, access.keyring), [key]).toString()
  return keyringOf(text, parseIdentities(text))
}

/** Collects the identities that the lists have sealed to a guest. Each is decrypted once, however many lists repeat it. */
async function openAsGuest(get: Get, access: Access, peerId: string, own: Identity): Promise<Keyring> {
  const found = new Map<string, Identity>()
  for (const { body } of access.lists.toReversed()) {
    const sealed = listCodec.decode(body).members.find((member) => member.peerId === peerId)?.sealed
    const number = sealed && guestIdentityIn(sealed)
    if (number !== undefined && !found.has(number)) found.set(number, identityOf(decrypt(sealed!, [own])))
  }
  const identities = [...found.values()]
  return keyringOf(settingsIn(await getFile(get, access.keyring), identities[0]!), identities)
}

/** Opens the keyring with any recovery key. An older owner encrypts only the sealed identity to a further key. */
export function openWithKey(get: Get, access: Access, key: Identity): Promise<Keyring> {
  const peerId = peerIdOfKey(key)
  const member = access.members.find((listed) => listed.peerId === peerId)
  return openKeyring(get, access, member === undefined ? key : identityOf(decrypt(member.sealed, [key])))
}

/** Opens the keyring with a listed node's key, so a device stores no key of the folder. */
export async function openAsNode(get: Get, access: Access, key: Ed25519PrivateKey): Promise<Keyring> {
  const peerId = peerIdOf(key.publicKey.raw)
  const member = access.members.find((listed) => listed.peerId === peerId)
  if (member === undefined)
    throw new CodedError('E_FOLDER_DENIED', 'the folder is not shared with this node', {
      hint: suggest`run ${quoted(elsewhere('folder share', ['FOLDER', peerId]), '"')} on a device that owns it`,
    })
  const own = identityOfNode(key)
  if (hasGuest(access, peerId)) return openAsGuest(get, access, peerId, own)
  return openKeyring(get, access, identityOf(unsealSecret(member.sealed, own)))
}
