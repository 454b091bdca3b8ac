// Makes roots of trust and signed releases in the format of TUF (docs/extras/updates.md, "Make a release").
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash,
  sign,
  type KeyObject,
} from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { appendFile, copyFile, mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { MetaFile, Metadata, Root, Signature, Snapshot, TargetFile, Targets, Timestamp } from '@tufjs/models'
import { createWhole } from '../../node/base/cli/output.ts'
import { readRoot } from '../../node/extras/ops/update/root.ts'
import { CodedError } from '../../protocols/shared/errors.ts'

const ROLES = ['root', 'targets', 'snapshot', 'timestamp']
const ROOT_FILE = /^\d+\.root\.json$/

export interface RootInit {
  /** The directory to create. */
  keys: string
  signers: number
  threshold: number
  expires: Date
  /** The directory of the root that this one replaces. Its keys sign too, so nodes follow by themselves. */
  previous?: string | undefined
}

/** Writes `root.json`, all earlier roots, and one private key for each signer. */
export async function makeRoot({ keys, signers, threshold, expires, previous }: RootInit): Promise<void> {
  const earlier = previous === undefined ? undefined : await openKeys(previous, 'root')
  const made = Array.from({ length: signers }, () => generateKeyPairSync('ed25519').privateKey)
  const version = (earlier?.root.version ?? 0) + 1
  const root = Root.fromJSON({
    _type: 'root',
    spec_version: '1.0.31',
    version,
    expires: timeText(expires),
    consistent_snapshot: false,
    keys: Object.fromEntries(made.map((key) => [idOf(key), publicOf(key)])),
    roles: Object.fromEntries(ROLES.map((role) => [role, { keyids: made.map(idOf), threshold }])),
  })
  const text = signed(root, [...made, ...(earlier?.keys ?? [])])
  await createWhole(keys, async (place) => {
    await mkdir(place, { mode: 0o700 })
    await hideFromGit(place)
    if (previous !== undefined) await copyRoots(previous, place)
    for (const name of ['root.json', `${version}.root.json`]) await writeFile(join(place, name), text)
    for (const [at, key] of made.entries())
      await writeFile(join(place, `key-${at + 1}.pem`), key.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 })
  })
}

/** The rule lies beside the keys, so it holds in any repository, and also for `npm pack`. */
async function hideFromGit(directory: string): Promise<void> {
  const file = join(directory, '.gitignore')
  const rules = existsSync(file) ? await readFile(file, 'utf8') : ''
  if (!/^\*\.pem$/m.test(rules)) await appendFile(file, '\n# These are private keys.\n*.pem\n')
}

export interface Signers {
  directory: string
  root: Root
  keys: KeyObject[]
}

/** Reads a directory of `makeRoot`. @throws {CodedError} if it holds fewer keys than the role needs */
export async function openKeys(directory: string, role = 'targets'): Promise<Signers> {
  const file = join(directory, 'root.json')
  if (!existsSync(file))
    throw new CodedError('E_INVALID_INPUT', `${file} does not exist`, {
      hint: `make it with \`npm run release -- root --keys ${directory}\``,
    })
  const { root } = readRoot(await readFile(file, 'utf8'))
  // A directory of an earlier release lacks the rule. It may be on a medium that is read-only.
  await hideFromGit(directory).catch(() => undefined)
  const { keyIDs, threshold } = root.roles[role]!
  const names = (await readdir(directory)).filter((name) => name.endsWith('.pem'))
  const found = await Promise.all(names.map(async (name) => createPrivateKey(await readFile(join(directory, name)))))
  const keys = keyIDs.flatMap((id) => found.find((key) => idOf(key) === id) ?? [])
  if (keys.length < threshold)
    throw new CodedError(
      'E_INVALID_INPUT',
      `${directory} holds ${keys.length} of the root’s keys, but ${threshold} must sign`,
      {
        hint: 'put the missing key files there while you sign',
      },
    )
  return { directory, root, keys }
}

export interface ReleaseInit {
  signers: Signers
  version: string
  /** The files of the release. Each becomes a target under its base name. */
  files: readonly string[]
  expires: Date
  /** The directory to create. */
  out: string
}

export async function signRelease({ signers, version, files, expires, out }: ReleaseInit): Promise<void> {
  // TUF wants versions that rise, and the time does so without a counter that could be lost.
  const common = { version: Math.floor(Date.now() / 1000), specVersion: '1.0.31', expires: timeText(expires) }
  await createWhole(out, async (place) => {
    for (const folder of ['metadata', 'targets']) await mkdir(join(place, folder), { recursive: true })
    await copyRoots(signers.directory, join(place, 'metadata'))
    const targets = new Targets(common)
    for (const file of files) {
      const copy = join(place, 'targets', basename(file))
      await copyFile(file, copy)
      targets.addTarget(await targetOf(copy, version))
    }
    const write = async (name: string, content: Targets | Snapshot | Timestamp): Promise<MetaFile> => {
      const text = signed(content, signers.keys)
      await writeFile(join(place, 'metadata', name), text)
      return new MetaFile({
        version: common.version,
        length: Buffer.byteLength(text),
        hashes: { sha256: hash('sha256', text) },
      })
    }
    const meta = { 'targets.json': await write('targets.json', targets) }
    const snapshotMeta = await write('snapshot.json', new Snapshot({ ...common, meta }))
    await write('timestamp.json', new Timestamp({ ...common, snapshotMeta }))
  })
}

async function targetOf(file: string, version: string): Promise<TargetFile> {
  const digest = createHash('sha256')
  for await (const chunk of createReadStream(file)) digest.update(chunk as Buffer)
  return new TargetFile({
    path: basename(file),
    length: (await stat(file)).size,
    hashes: { sha256: digest.digest('hex') },
    unrecognizedFields: { custom: { version } },
  })
}

async function copyRoots(from: string, to: string): Promise<void> {
  for (const name of await readdir(from)) if (ROOT_FILE.test(name)) await copyFile(join(from, name), join(to, name))
}

function signed(content: Root | Targets | Snapshot | Timestamp, keys: readonly KeyObject[]): string {
  const metadata = new Metadata(content)
  for (const key of keys)
    metadata.sign((bytes) => new Signature({ keyID: idOf(key), sig: sign(null, bytes, key).toString('hex') }))
  return `${JSON.stringify(metadata.toJSON(), null, 2)}\n`
}

/** Its fields are in the order of canonical JSON, from which TUF derives a key's id. */
function publicOf(key: KeyObject) {
  const { x = '' } = createPublicKey(key).export({ format: 'jwk' })
  return { keytype: 'ed25519', keyval: { public: Buffer.from(x, 'base64url').toString('hex') }, scheme: 'ed25519' }
}

function idOf(key: KeyObject): string {
  return hash('sha256', JSON.stringify(publicOf(key)))
}

function timeText(time: Date): string {
  return time.toISOString().replace(/\.\d+Z$/, 'Z')
}
