import { kairos } from '../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, isCase } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import type { Role } from '../../../../protocols/admission/index.ts'
import type { Client } from '../../../base/cli/client.ts'
import type { NodeContext, Operations } from '../../../base/host/node-context.ts'
import { BYTES_TYPE } from '../../../base/http/route.ts'
import { listDirectory, readContent } from '../../../files/content/routes.ts'
import type { CopyCheck } from '../../../files/verify/routes.ts'
import { keepVersions, listNames, removeName, revertName } from '../../../files/names/routes.ts'
import { contentMeant, showNameHistory } from '../../../files/pins/index.ts'
import { addContent, addPin, getPin, removePin } from '../../../files/pins/routes.ts'
import type { PinDocument } from '../../../files/pins/schemas.ts'
import type { TreeContext } from '../../../files/trees/index.ts'
import type { TGlobal } from '../../../mesh/chain/schemas.ts'
import { inviteMember } from '../../../mesh/membership/routes.ts'
import { queryMesh } from '../../../ops/query/routes.ts'
import type { SqlAnswer } from '../../../ops/query/sql.ts'
import { showStatus } from '../../../ops/status/routes.ts'
import { showCoherence } from '../../../sensing/coherence/routes.ts'
import type { SyncValues, TSync } from '../../../sensing/coherence/schemas.ts'
import { glyphMeant } from '../../../records/glyphs/meant.ts'
import { addGlyph, getGlyph, listGlyphs, type GlyphDocument, type GlyphRow } from '../../../records/glyphs/routes.ts'
import { tidied, type GlyphDraft } from '../../../records/glyphs/schema.ts'
import { listSnapshots, showMemory, takeSnapshot } from '../../../records/journal/routes.ts'
import { forgetMemory, readMemory } from '../../../records/memory/routes.ts'
import type { DocumentOf } from '../../../base/http/route.ts'
import { guardOptions } from './option-names.ts'
import { addSignal, changeSignal, pushReadings, removeSignal } from '../../../sensing/signals/routes.ts'
import type { Methods } from '../../../extras/app/rpc/client/methods.ts'
import { streamOf } from '../../../extras/app/rpc/client/stream.ts'
import type { CallOptions, Stream } from '../../../extras/app/rpc/client/types.ts'
import type { HeliaOptions, NodeHelia } from '../helia/helia.ts'
import { copyOf, createLocalClient, loadMethods, type Local } from './calls.ts'
import { checkEventTypes, type EventType, type KairosEvent } from './events.ts'
import { withProgress } from './progress.ts'
import { checkCopies, usageOf } from './stored.ts'
import { toUnixMs } from './times.ts'
import { requireJson } from './record.ts'
import type * as types from './types.ts'
import { atOf, keepOf, versionMeant } from './versions.ts'

type Trees = typeof import('./trees.ts')

const PAGE_ROWS = 1000
const READY_POLL_MS = 100
/** A time in 1973. */
const LEAST_UNIX_MS = 1e11
const SILENT_WAIT_MS = 15_000

/** What this class needs of `startNode`. */
interface Running {
  readonly operations: Operations
  readonly api: string
  readonly local: Local & Pick<NodeContext, 'paths'>
  readonly stopped: Promise<void>
  helia(options?: HeliaOptions): Promise<NodeHelia>
  stop(): Promise<void>
}

type AnyRecord = Record<string, unknown>

/**
 * A node that runs in this process (docs/features/library.md). Each method calls routes with the owner's rights, so it is
 * checked and journaled as a call over HTTP is.
 */
export class KairosNode implements AsyncDisposable {
  readonly name: string
  readonly peerId: string
  readonly role: Role
  readonly cell: string
  readonly meshId: string
  /** The URL of the node's API and of its page. */
  readonly url: string
  /** Resolves when the node has stopped. Rejects if the node had to stop, for example because its storage failed. */
  readonly stopped: Promise<void>
  readonly #node: Running
  readonly #log: { error(text: string): void }
  #methods: Promise<Methods> | undefined

  /** @internal */
  constructor(node: Running, log: { error(text: string): void }) {
    const { name, peerId, role, cell, meshId } = node.operations.id()
    this.name = name
    this.peerId = peerId
    this.role = role
    this.cell = cell
    this.meshId = meshId
    this.url = node.api
    this.stopped = node.stopped
    this.#node = node
    this.#log = log
  }

  /** Stops the node and ends its subscriptions. Its directory stays. It is safe to call this more than once. */
  stop(): Promise<void> {
    return this.#node.stop()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  /**
   * Resolves when `kairos status` would call the node ready. That needs a quorum of its cell. If the node waits for people,
   * or for a long time, the log says once what it waits for.
   */
  async ready(options: CallOptions = {}): Promise<void> {
    const [signal, late] = [this.#untilStop(options), AbortSignal.timeout(SILENT_WAIT_MS)]
    for (let isTold = false; ; await sleep(READY_POLL_MS, signal)) {
      const { reasons, waiting = [] } = await this.#client(options).ask(showStatus)
      if (reasons.length === 0) return
      const forPeople = waiting.filter(({ check, isUnknown }) => /^(recovery|admission)$/.test(check) && !isUnknown)
      if (isTold || (forPeople.length === 0 && !late.aborted)) continue
      isTold = true
      const why = forPeople.map(({ message, remedy }) => `${message}; ${remedy}`).join('. ') || reasons.join('; ')
      this.#log.error(`${this.name} is not ready, so ready() keeps waiting: ${why}`)
    }
  }

  /** Returns a ticket for `joinMesh`. By default it admits one full node to this cell, within a day. */
  async invite({ signal, role, ...params }: types.InviteOptions = {}): Promise<string> {
    const usual = params.folder === undefined ? 'full' : 'light'
    try {
      return (await this.#client({ signal }).ask(inviteMember, { ...params, role: role ?? usual })).ticket
    } catch (error) {
      if (!isCase(error, 'operator-exists')) throw error
      // The usual cause is the second run of a program.
      const remedy = `to start its node again, call joinMesh(node, { path, invite: { operator: '${params.operator}' } }) or openNode({ path })`
      throw new CodedError(error.code, `${error.message}; ${remedy}`, { hint: error.hint, details: error.details })
    }
  }

  /** The multiaddrs at which other nodes reach this one. */
  get addresses(): string[] {
    return [...this.#node.operations.id().addresses]
  }

  /** Adds a signal that takes its readings from the program. A signal that has this name already gets these settings. */
  async feed({
    signal,
    phases = false,
    level = false,
    chain = !level,
    ...more
  }: types.FeedOptions): Promise<types.Feed> {
    const [adding, client, { name }] = [this.#client({ signal }), this.#client(), more]
    const settings = { ...more, phases, level, chain, push: true }
    await adding.ask(addSignal, settings).catch((error: unknown) => {
      if (codeOf(error) !== 'E_SIGNAL_EXISTS') throw error
      // The code also means that another signal feeds the chain, and then the first error says what to do.
      return adding.ask(changeSignal, settings).catch((next: unknown) => {
        throw codeOf(next) === 'E_NO_SIGNAL' ? error : next
      })
    })
    return {
      name,
      async push(values, given) {
        const times = given === undefined ? given : listOf(given instanceof Date ? given.getTime() : given)
        const taken = await client.ask(pushReadings, { name, values: listOf(values), times })
        // A program that ignores the counts would otherwise wait for a lock for ever.
        if (taken.accepted === 0 && times?.some((time) => time < LEAST_UNIX_MS))
          throw new CodedError('E_INVALID_INPUT', `the time ${times[0]} is not in Unix milliseconds`, {
            hint: 'give the time as `Date.now()` does, and not in seconds or since the start of the program',
          })
        return taken
      },
      remove: async () => void (await client.ask(removeSignal, { name })),
    }
  }

  /** Returns this node's T_sync, or null if it has none. */
  async tSync(options?: CallOptions): Promise<TSync | null> {
    return (await this.#client(options).ask(showCoherence)).tSync
  }

  /** Returns the T_global that the mesh has signed, or null if no epoch describes the present. */
  async tGlobal(options?: CallOptions): Promise<TGlobal | null> {
    return (await this.#client(options).ask(showCoherence)).tGlobal
  }

  /** Yields the present T_sync and then each change. It ends as `events` does. */
  watchTSync(options?: CallOptions): AsyncIterable<TSync | null> {
    return this.#watch('tSync', options)
  }

  /** Yields the present T_global and then each change, except that of `epoch` alone. It ends as `events` does. */
  watchTGlobal(options?: CallOptions): AsyncIterable<TGlobal | null> {
    return this.#watch('tGlobal', options)
  }

  /** Yields the events from this call on, until the loop is left, the signal aborts or the node stops. */
  events<Type extends EventType = EventType>(
    options: types.EventOptions<Type> = {},
  ): AsyncIterable<KairosEvent<Type | 'gap'>> {
    const { events } = this.#node.local
    const { types: wanted, cursor = events.cursor } = options
    if (wanted !== undefined) checkEventTypes(wanted, ['gap', ...events.types!])
    const signal = this.#untilStop(options)
    return (async function* () {
      for await (const event of events.watch(cursor, signal))
        if (event.type === 'gap' || (wanted?.includes(event.type as Type) ?? true))
          yield copyOf(event) as KairosEvent<Type | 'gap'>
    })()
  }

  /**
   * Adds a file and pins it, unless `pin` is false. `{ path }` names a file or directory of this machine. Of a directory that
   * was added before, only what has changed is read.
   *
   * @returns its CID
   */
  add(data: types.FileData, options?: types.AddFileOptions): Promise<string>
  add(source: types.LocalPath, options?: types.AddPathOptions): Promise<string>
  async add(data: types.FileData | types.LocalPath, options: types.AddFileOptions = {}): Promise<string> {
    if (isLocalPath(data)) return this.#onTrees(options, (trees, context) => trees.addPath(context, data.path, options))
    const { signal, name, keep, ...params } = options
    const body = { type: BYTES_TYPE, chunks: chunksOf(data) }
    let cid: string | undefined
    for await (const row of this.#client({ signal }).upload(
      addContent,
      { ...params, pinName: name, keep: keepOf(keep) },
      body,
    ))
      if ('cid' in row) cid = row.cid
    return cid!
  }

  /** Has the cell keep content that a node of the mesh has. */
  async pin(cid: string, { signal, wait = false, ...params }: types.PinningOptions = {}): Promise<PinDocument> {
    const client = this.#client({ signal })
    const path = await contentMeant(client, cid)
    if (wait === false) return client.ask(addPin, { ...params, path })
    await arrayOf(client.rows(addPin, { ...params, path, wait: wait === true ? {} : wait }))
    return client.ask(getPin, { path })
  }

  async unpin(cid: string, options?: CallOptions): Promise<void> {
    await this.#client(options).ask(removePin, { path: cid })
  }

  /** Lists the cell's names in sorted order, each with its newest version. */
  async names({ signal, start }: { start?: string } & CallOptions = {}): Promise<types.NameRow[]> {
    const [client, all]: [Client, types.NameRow[]] = [this.#client({ signal }), []]
    for (let after: string | null | undefined; after !== null;) {
      const page = await client.ask(listNames, { start, after, limit: PAGE_ROWS })
      all.push(...page.entries)
      after = page.next
    }
    return all
  }

  /** Lists the versions of a name, the newest first. */
  async history(name: string, options: types.HistoryOptions = {}): Promise<types.VersionRow[]> {
    const { signal, limit = Infinity, copies } = options
    const [client, all]: [Client, types.VersionRow[]] = [this.#client({ signal }), []]
    for (let before: number | null | undefined; before !== null && all.length < limit;) {
      const page = await client.ask(showNameHistory, {
        name,
        before,
        copies,
        limit: Math.min(limit - all.length, PAGE_ROWS),
      })
      all.push(...page.versions)
      before = page.next
    }
    return all
  }

  /** Makes the content of an earlier version the next one. Without `at`, that is the version before the newest. */
  revert(name: string, { signal, at }: types.VersionOptions = {}): Promise<types.NameChange> {
    return this.#client({ signal }).ask(revertName, { name, at: atOf(at) })
  }

  /** Sets how many versions a name keeps from now on, and drops the others. @returns how many it has dropped */
  async keep(name: string, rule: types.KeepRule, options?: CallOptions): Promise<number> {
    return (await this.#client(options).ask(keepVersions, { name, keep: keepOf(rule)! })).dropped
  }

  /** Removes a name with all its versions, or with `at` one version. */
  async removeName(name: string, { signal, at }: types.VersionOptions = {}): Promise<void> {
    await this.#client({ signal }).ask(removeName, { name, at: atOf(at) })
  }

  /** Reads a file by its CID or name, with a path below it. Await all bytes, or iterate over the chunks. */
  cat(
    cid: string,
    { signal, at, ...range }: { offset?: number; length?: number } & types.VersionOptions = {},
  ): Stream<Uint8Array, Uint8Array> {
    const stop = new AbortController()
    const client = this.#client({ signal: signal ? anySignal([signal, stop.signal]) : stop.signal })
    async function* read(): AsyncGenerator<Uint8Array, void> {
      yield* client.bytes(readContent, { ...range, path: await versionMeant(client, cid, at) })
    }
    return streamOf(read(), () => 'bytes', stop)
  }

  /** Lists a directory, or with `recursive` its whole tree. */
  async ls(
    cid: string,
    { signal, at, recursive }: { recursive?: boolean } & types.VersionOptions = {},
  ): Promise<types.LsRow[]> {
    const client = this.#client({ signal })
    return arrayOf(client.rows(listDirectory, { path: await versionMeant(client, cid, at), recursive }))
  }

  /** Lists what differs between two versions or CIDs, or between one of them and a local `{ path }`. */
  diff(
    from: string | types.LocalPath,
    to: string | types.LocalPath,
    options: types.DiffOptions = {},
  ): Promise<types.DiffRow[]> {
    return this.#onTrees(options, (trees, context) => arrayOf(trees.diff(context, from, to, options)))
  }

  /** Saves a file or directory under a new path, or a directory into an empty one. */
  get(cid: string, target: string, options: types.TreeOptions = {}): Promise<void> {
    return this.#onTrees(options, (trees, context) => trees.get(context, cid, target, options))
  }

  /** Brings a local copy to a version. Local work stays, and `kept` names where it stands in the way. */
  updateCopy(cid: string, target: string, options: types.UpdateCopyOptions = {}): Promise<types.Update> {
    return this.#onTrees(options, (trees, context) => trees.update(context, cid, target, options))
  }

  async #onTrees<T>(options: types.TreeOptions, work: (trees: Trees, context: TreeContext) => Promise<T>): Promise<T> {
    const trees = await import('./trees.ts')
    const [client, { root }, signal] = [this.#client(options), this.#node.local.paths, this.#untilStop(options)]
    return withProgress(options, (report) => work(trees, trees.contextOf(client, root, signal, report)))
  }

  /** Says what takes the room on this node and what dropping it would free, as `kairos du` does. */
  du(name?: string, options: types.UsageOptions = {}): Promise<types.Usage> {
    return usageOf(this.#client(options), name, options)
  }

  /** Has every holder of a pin, also at other operators, hash its copy and repair it. @returns one result for each copy */
  verifyCopies(cid: string, options: types.TreeOptions = {}): Promise<CopyCheck[]> {
    return checkCopies(this.#client(options), cid, options)
  }

  /** Asks the nodes about a topic of `kairos query`, such as `status`, `host` or `pins`. */
  async query<Topic extends string>(
    topic: Topic,
    { signal, ...params }: types.QueryOptions = {},
  ): Promise<types.PeerAnswer<Topic>[]> {
    const rows = this.#client({ signal }).rows(queryMesh, { ...params, what: topic, all: params.peer === undefined })
    return (await arrayOf(rows)) as types.PeerAnswer<Topic>[]
  }

  /**
   * Runs a SELECT in this program, in which each topic of `query` is a table of the rows of all nodes. Unless `partial` is
   * given, it fails if a node gave no answer or a cut one.
   */
  async querySql(statement: string, { partial, signal, ...options }: types.SqlOptions = {}): Promise<SqlAnswer> {
    const { querySql, requireWhole } = await import('../../../ops/query/sql.ts')
    const answer = await querySql(this.#client({ signal }), statement, {
      ...options,
      signal: this.#untilStop({ signal }),
    })
    if (partial !== true) requireWhole(answer, 'start those nodes, or give `partial: true` and read `gaps`')
    return answer
  }

  /** Signs a glyph and pins it. With `replaces`, it is the next version of that glyph. */
  async addGlyph(draft: GlyphDraft, options: types.AddGlyphOptions = {}): Promise<GlyphDocument> {
    const [client, { replaces, share }] = [this.#client(options), options]
    const glyph = typeof draft.guidance === 'string' ? { ...draft, guidance: tidied(draft.guidance) } : draft
    return client.ask(addGlyph, { glyph, share, replaces: replaces && (await glyphMeant(client, replaces)) })
  }

  /** Reads a glyph by its name or CID, and checks its signature. */
  async readGlyph(glyph: string, options?: CallOptions): Promise<GlyphDocument> {
    const client = this.#client(options)
    return client.ask(getGlyph, { path: await glyphMeant(client, glyph) })
  }

  /** Lists the cell's glyphs, or those in which all words of `text` occur. */
  glyphs({ signal, text }: { text?: string } & CallOptions = {}): Promise<GlyphRow[]> {
    return arrayOf(this.#client({ signal }).rows(listGlyphs, { text }))
  }

  /** Stores the present T_sync and T_global as a memory, with a note and a record of the program's own. */
  async remember<Own extends object = AnyRecord>({ signal, ...params }: types.RememberOptions<Own> = {}): Promise<
    types.Memory<Own>
  > {
    requireJson(params.record ?? null, 'record')
    return (await this.#client({ signal }).ask(takeSnapshot, params as object)) as types.Memory<Own>
  }

  /** Finds memories by words and by time, of this node unless `peer` or `all` is given. Both times are included. */
  async memories<Own extends object = AnyRecord>(options: types.MemoriesOptions = {}): Promise<types.Memory<Own>[]> {
    const { signal, from = 0, to, ...others } = options
    const params = { ...others, from: toUnixMs(from), to: to === undefined ? to : toUnixMs(to) }
    return (await arrayOf(this.#client({ signal }).rows(listSnapshots, params))) as types.Memory<Own>[]
  }

  /** Erases the note and the record of a memory from every node of the cell, and unpins it. */
  forget(cid: string, options?: CallOptions): Promise<DocumentOf<typeof forgetMemory>> {
    return this.#client(options).ask(forgetMemory, { cid })
  }

  /** Returns what a node knew at any past time, whether or not it stored a memory then. */
  async recall<Own extends object = AnyRecord>(
    time: types.Time,
    options: types.PastOptions = {},
  ): Promise<types.Memory<Own>> {
    const params = { time: toUnixMs(time), peer: options.peer }
    return (await this.#client(options).ask(showMemory, params)) as types.Memory<Own>
  }

  /** Reads a memory by its CID, and checks its signature. Only the nodes of its author's cell get the record. */
  async readMemory<Own extends object = AnyRecord>(cid: string, options: CallOptions = {}): Promise<types.Memory<Own>> {
    const {
      kind,
      signers,
      name,
      verified: _verified,
      stretches: _stretches,
      ...state
    } = await this.#client(options).ask(readMemory, { cid })
    if (kind !== 'snapshot')
      throw new CodedError('E_INVALID_INPUT', `${cid} is a ${kind} of sealed journals, and not a single memory`, {
        hint: `read it with ${kairos('memory CID')}, or with the method memory.read of \`node.routes()\``,
      })
    const [peer = name] = Object.keys(signers)
    const kept = await this.memories<Own>({ ...options, peer, from: state.time, to: state.time }).catch(
      (error: unknown) => (NOT_OF_CELL.includes(codeOf(error)) ? [] : Promise.reject(error)),
    )
    return { ...state, ...kept.find(({ index }) => index === state.index) } as types.Memory<Own>
  }

  /** Returns a method for every route, as `kairos-mesh/client` has them, such as `kv.put`. They use no connection. */
  routes(): Promise<Methods> {
    return (this.#methods ??= loadMethods(this.#node.local))
  }

  /** Returns the node's blocks, pins and libp2p as a Helia, for libraries such as `@helia/unixfs`. */
  helia(options?: HeliaOptions): Promise<NodeHelia> {
    return this.#node.helia(options)
  }

  /** An event only says when to look, so a program that reads slowly gets the present value and no backlog. */
  async *#watch<Key extends keyof SyncValues>(key: Key, options: CallOptions = {}): AsyncGenerator<SyncValues[Key]> {
    const signal = this.#untilStop(options)
    let told: string | undefined
    while (!signal.aborted) {
      const events = this.events({ types: ['coherence', 'epoch'], signal })
      const value = copyOf(this.#node.operations.coherence()[key])
      const essence = JSON.stringify(value && { ...value, epoch: 0 })
      if (essence !== told) yield value
      told = essence
      for await (const _ of events) break
    }
  }

  #client(options?: CallOptions): Client {
    return createLocalClient(this.#node.local, options)
  }

  #untilStop({ signal }: CallOptions): AbortSignal {
    const { stopping } = this.#node.local.api
    return signal === undefined ? stopping : anySignal([stopping, signal])
  }
}

/** The journal of another cell cannot be read. */
const NOT_OF_CELL = ['E_MEMBER_UNKNOWN', 'E_JOURNAL_NO_COPY']

function listOf(values: number | Iterable<number>): number[] {
  return typeof values === 'number' ? [values] : [...values]
}

async function arrayOf<Row>(rows: AsyncIterable<Row>): Promise<Row[]> {
  const all: Row[] = []
  for await (const row of rows) all.push(row)
  return all
}

async function* chunksOf(data: types.FileData): AsyncGenerator<Uint8Array> {
  const isStream = Symbol.asyncIterator in Object(data)
  for await (const chunk of isStream ? (data as AsyncIterable<unknown>) : [data]) {
    if (typeof chunk !== 'string' && !(chunk instanceof Uint8Array))
      throw new CodedError('E_INVALID_INPUT', 'a file must be a string, a Uint8Array or a stream of them', {
        hint: 'turn an object into text with JSON.stringify',
      })
    // The copy lets the program reuse its buffer.
    yield Buffer.from(chunk)
  }
}

/** A stream of `fs` has a `path` too. */
function isLocalPath(data: types.FileData | types.LocalPath): data is types.LocalPath {
  return typeof (data as types.LocalPath | null)?.path === 'string' && !(Symbol.asyncIterator in (data as object))
}

guardOptions(KairosNode.prototype)
