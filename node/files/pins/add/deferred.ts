import { command, elsewhere, kairos, suggest, type Advice } from '../../../../protocols/shared/advice.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Loss } from '../../../base/host/departure.ts'
import { warning, type Finding } from '../../../base/host/findings.ts'
import type { Scheduler } from '../../../base/host/scheduler.ts'
import { OWNER, type Asker, type Caller } from '../../../base/http/caller.ts'
import { counted } from '../../../base/cli/text.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { LocalPins } from '../../content/index.ts'
import { withClaim } from '../claims/claims.ts'
import { pinRequestOf } from '../documents.ts'
import { Errands, isCellAway } from '../errands.ts'
import { askedMetadata, asNoted } from '../marks/file-name.ts'
import { SET_APART } from '../plain-name.ts'
import { matcherOf, ownDocumentOf, ownPinOf } from '../own-pin.ts'
import type { PinFilter } from '../routes.ts'
import type { Addition, PinDocument, PinOptions } from '../schemas.ts'
import type { PinOperations } from '../types.ts'

/** A token may have ended by the time that its pin is made, so the pin gets the one right that the token had to have. */
const TOKEN: Caller = { name: 'a token', right: 'admin', may: (action) => action === 'pin.write' }

/** These keys come after the CIDs, under which 0.9.0 has kept its waiting pins. */
const IN_ORDER = 'z'

interface DeferredPin {
  cid: string
  options: PinOptions & { addedAt: number }
  added?: Addition | undefined
  isOwners: boolean
}

interface DeferredInit {
  pins: Pick<PinOperations, 'add'>
  local: Pick<LocalPins, 'listExpected' | 'expectListed'>
  store: Sublevel
  scheduler: Scheduler
  self: { peerId: string; name: string }
  now: () => number
}

/** Content that was added while the cell could not agree. Its blocks are not garbage, and it is pinned once the cell can. */
export class DeferredPins {
  readonly errands: Errands<DeferredPin>
  readonly #init: DeferredInit
  readonly #turns = new Semaphore(1)
  #last: number | undefined

  constructor(init: DeferredInit) {
    this.#init = init
    const run = async ({ cid, options, added, isOwners }: DeferredPin, signal: AbortSignal): Promise<boolean> => {
      const pin = (asked: PinOptions) =>
        init.pins.add(cid, asked, { caller: isOwners ? OWNER : TOKEN, signal, stale: false })
      const { fileName: _fileName, addedAt: _addedAt, ...plain } = options
      // Nobody is there to hear of a guard, so the content gets a name of its own, which `doctor` tells.
      await pin(added === undefined ? options : { ...plain, added }).catch((error: unknown) => {
        if (codeOf(error) !== 'E_NAME_GUARDED') throw error
        // That name keeps all its versions, and no guard may refuse it, or the content would wait for ever.
        const { keep: _keep, ...about } = added!
        return pin({
          ...plain,
          added: { ...about, name: SET_APART + about.name!, isNameGiven: true, allowEmpty: true },
        })
      })
      return true
    }
    this.errands = new Errands({ name: 'deferred pins', store: init.store, scheduler: init.scheduler, run })
    init.local.listExpected(() => this.roots())
  }

  /** The caller holds a lease on the blocks until this has resolved. */
  async keep(cid: string, given: PinOptions, asker: Asker): Promise<void> {
    const options = { addedAt: this.#init.now(), ...asNoted(given, this.#init.now()) }
    const isOwners = asker.caller.may === undefined
    await this.#turns.run(async () => {
      // The keys keep the order of the adds, whatever the clock says.
      if (this.#last === undefined)
        for await (const [key] of this.errands.entries())
          if (key.startsWith(IN_ORDER)) this.#last = Number(key.slice(1))
      this.#last = (this.#last ?? 0) + 1
      await this.errands.put(`${IN_ORDER}${String(this.#last).padStart(16, '0')}`, {
        cid,
        options,
        added: given.added,
        isOwners,
      })
    })
    this.#init.local.expectListed(cid)
  }

  /** Returns the content that was last added under a name. */
  async newest(name: string | undefined): Promise<string | undefined> {
    if (name === undefined || this.errands.isEmpty) return undefined
    let found: string | undefined
    for await (const [, deferred] of this.errands.entries())
      if (nameOf(deferred) === name.normalize()) found = deferred.cid
    return found
  }

  /** A new version must not overtake those of its name that still wait. @throws why the cell is away */
  async requireNoneOf(name: string | undefined): Promise<void> {
    if ((await this.newest(name)) === undefined) return
    await this.errands.runNow()
    const { error } = this.errands.problem ?? {}
    if (isCellAway(error) && (await this.newest(name)) !== undefined) throw error as Error
  }

  async *roots(): AsyncGenerator<string> {
    for await (const [, { cid }] of this.errands.entries()) yield cid
  }

  /** Shows them as pins that this node keeps by itself. */
  async list(filter: PinFilter): Promise<PinDocument[]> {
    const [matches, found] = [matcherOf(filter), [] as PinDocument[]]
    for await (const [, deferred] of this.errands.entries())
      if (matches(pinOf(deferred))) found.push(ownDocumentOf(deferred.cid, pinOf(deferred), this.#init.self))
    return found
  }

  /** @returns undefined if no pin of this CID was deferred */
  async cancel(cid: string, name?: string): Promise<PinDocument | undefined> {
    let found: PinDocument | undefined
    for await (const [key, deferred] of this.errands.entries()) {
      if (deferred.cid !== cid || (name !== undefined && name !== nameOf(deferred))) continue
      await this.errands.drop(key, deferred)
      found = ownDocumentOf(cid, pinOf(deferred), this.#init.self)
    }
    return found
  }

  /** Has the cell agree on all of them, so that its members fetch their content. */
  async handIn(): Promise<Loss[]> {
    await this.errands.runNow()
    const { name } = this.#init.self
    const message = await this.#describe(name)
    const remedy = suggest`${elsewhere('pin ls', ['--local'])} on ${name} lists its pins; add the content on another node, or give it up with ${elsewhere('pin rm', ['CID'])}`
    return message === undefined ? [] : [{ message, remedy, code: 'E_DRAIN_STALLED' }]
  }

  async #describe(node = 'this node'): Promise<string | undefined> {
    const { length } = await this.list({})
    if (length === 0) return undefined
    const why = this.errands.problem === undefined ? '' : `: ${messageOf(this.errands.problem.error)}`
    return `only ${node} has the content of ${counted(length, 'pin')} that the cell has not agreed on yet${why}`
  }

  async findings(): Promise<Finding[]> {
    const message = await this.#describe()
    if (message === undefined) return []
    const remedy = suggest`${this.#advise()}; ${kairos('pin ls --local --stale')} lists the pins of this node`
    return [warning('deferred pins', message, remedy)]
  }

  /** Waiting does not help if the cell works and refuses the pin. */
  #advise(): string | Advice {
    const { errand, error } = this.errands.problem ?? {}
    if (errand === undefined || isCellAway(error))
      return `the node submits these pins once its cell works again, and ${kairos('status')} shows what the cell lacks`
    const giveUp = command('pin rm', [errand.cid], { if: 'chosen' })
    return codeOf(error) === 'E_PIN_SHORT'
      ? suggest`add a member with ${command('invite', ['--role', 'full'])}, or remove every pin of this content with ${giveUp}, and add it again with a lower --rmin`
      : suggest`the node submits the pin again once the cause is removed; ${giveUp} gives up this pin, and any other pin of its content`
  }
}

const nameOf = ({ options }: DeferredPin): string | undefined => (options.fileName ?? options.name)?.normalize()

function pinOf({ cid, options }: DeferredPin) {
  const request = pinRequestOf({ ...options, ...askedMetadata(options, undefined, options.addedAt) }, options.addedAt)
  return ownPinOf(cid, withClaim(undefined, 'owner', request), options.addedAt)
}
