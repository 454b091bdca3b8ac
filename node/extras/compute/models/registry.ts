import { buffer } from 'node:stream/consumers'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { checkShare } from '../../../mesh/shares/index.ts'
import { humanSize } from '../../../base/cli/text.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { Catalog } from './catalog.ts'
import { describe, isDescription, type SeenFile } from './describe.ts'
import type { Disk } from './disk.ts'
import { checkPath, MAX_FILES } from './formats/paths.ts'
import { Importer, type Stored } from './importer.ts'
import { MANIFEST, MAX_MANIFEST_BYTES, parseManifest, sizeOf, type Manifest } from './manifest.ts'
import { modelName } from './schemas.ts'
import type { Model, NewModel } from './types.ts'

const MAX_CACHED_MANIFESTS = 1024
const MAX_DESCRIPTION_BYTES = 4_194_304
/** Inference goes on without a quorum. After this time it uses the names as this node has applied them. */
const QUORUM_WAIT_MS = 1000

/** Stores and reads the versions of models. */
export class Registry {
  readonly catalog: Catalog
  readonly #disk: Disk
  readonly #node: NodeContext
  readonly #cell: CellState
  readonly #manifests = new Map<string, Manifest>()

  constructor(node: NodeContext, cell: CellState, disk: Disk) {
    this.#disk = disk
    this.#node = node
    this.#cell = cell
    this.catalog = new Catalog(node, cell)
  }

  /** Waits for what the cell has agreed on, but only briefly. */
  async catchUp(): Promise<void> {
    await unlessAborted(this.#cell.read(), AbortSignal.timeout(QUORUM_WAIT_MS)).catch(() => undefined)
  }

  async find(name: string, signal: AbortSignal): Promise<Model | undefined> {
    await this.catchUp()
    const [current] = await this.catalog.versions(name)
    return current && { name, cid: current.cid, manifest: await this.manifest(current.cid, signal) }
  }

  async get(name: string, signal: AbortSignal): Promise<Model> {
    return (await this.find(name, signal)) ?? Promise.reject(noModel(name))
  }

  async manifest(cid: string, signal: AbortSignal): Promise<Manifest> {
    const known = this.#manifests.get(cid)
    if (known !== undefined) return known
    const chunks = this.#node.content.cat(`${cid}/${MANIFEST}`, { length: MAX_MANIFEST_BYTES }, ownWork(signal))
    const manifest = parseManifest(await buffer(chunks), cid)
    if (this.#manifests.size >= MAX_CACHED_MANIFESTS) this.#manifests.clear()
    this.#manifests.set(cid, manifest)
    return manifest
  }

  read({ cid }: Model, path: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
    return this.#node.content.cat(`${cid}/${path}`, {}, ownWork(signal))
  }

  /** @param model.was - the version that must still be the current one, if the files were made from it */
  async add(model: NewModel & { was?: string }, signal: AbortSignal): Promise<Model & { previous: string | null }> {
    const { name, bytes, share } = model
    const { content } = this.#node
    if (!modelName.safeParse(name).success)
      throw new CodedError('E_INVALID_INPUT', `${name} is not a valid name for a model`)
    const current = await this.catalog.prepare(name)
    await checkShare(this.#node, share)
    const was = model.was ?? current
    // A new version may share all that the current one has. If it does not, the store itself refuses the excess.
    const shared = was === undefined ? 0 : await this.manifest(was, signal).then(sizeOf, () => 0)
    if (bytes !== undefined) await this.#disk.reserve(bytes - shared, `${name} (${humanSize(bytes)})`)
    const lease = content.local.hold()
    const importer = new Importer((cid, block) => content.put(cid, block, lease), signal)
    try {
      const files = await storeFiles(importer, model.files)
      const manifest = describe(files, model.about ?? {})
      const text = Buffer.from(`${JSON.stringify(manifest, null, 2)}\n`)
      const described = await importer.file({ path: MANIFEST, size: text.length, content: [text] })
      const root = await importer.directory([...files.map((file) => [file.path, file] as const), [MANIFEST, described]])
      await importer.flush()
      await content.built.add([root.cid, ...files.map((file) => file.cid)])
      signal.throwIfAborted()
      const cid = root.cid.toString()
      await this.catalog.commit(name, cid, { was, share, keep: model.keep ?? this.catalog.keepOf(name) })
      return { name, cid, manifest, previous: was ?? null }
    } finally {
      await importer.flush().catch(() => undefined)
      lease.release()
    }
  }
}

async function storeFiles(importer: Importer, files: NewModel['files']): Promise<(SeenFile & Stored)[]> {
  const stored: (SeenFile & Stored)[] = []
  for await (const file of files) {
    const { path, size } = file
    checkPath(path)
    if (path === MANIFEST)
      throw new CodedError('E_INVALID_INPUT', `the name ${MANIFEST} is reserved for a file that the registry writes`)
    if (stored.length === MAX_FILES)
      throw new CodedError('E_INVALID_INPUT', `a model can have at most ${MAX_FILES} files`)
    // The importer reports a file that is longer than its stated size.
    const isRead = isDescription(path) && size <= MAX_DESCRIPTION_BYTES
    const bytes = isRead ? await readUpTo(file.content, size) : undefined
    stored.push({ ...(await importer.file(bytes ? { ...file, content: [bytes] } : file)), path, bytes })
  }
  return stored
}

export function noModel(name: string): CodedError {
  return new CodedError('E_NO_MODEL', `there is no model called ${name}`, {
    hint: `${kairos('model ls')} lists the models, and ${kairos('model pull')} adds one`,
  })
}
