import { expect } from 'chai'
import { pinOf } from '../../consensus/cell-state/index.ts'
import { OWNER } from '../../node/base/http/caller.ts'
import * as routes from '../../node/files/names/routes.ts'
import { historyFor } from '../../node/files/names/shared-names.ts'
import { grantsOn } from '../../node/files/pins/marks/grants.ts'
import { setShare } from '../../node/mesh/shares/index.ts'
import { LIMITED, NamesCell, NamesMember, READERS, askerOf } from '../helpers/content/names-cell.ts'
import { NamesModel, ReleasedModel } from '../helpers/content/names-model.ts'
import { newSeeds, rounds } from '../helpers/seeds.ts'
import { Crashed, Fuse } from '../helpers/storage/memory-sublevel.ts'
import { Dice } from '../simulation/dice.ts'
import { cidOf } from '../unit/consensus/cell-state/pins.ts'

const DAY_MS = 86_400_000
const CIDS = [1, 2, 3, 4, 5, 6].map(cidOf)
/** A note does not say who has made it, so under the last release the limited member adds content of its own. */
const OF_LIMITED = [7, 8, 9].map(cidOf)
const SETTABLE = ['site', 'data']
const NAMES = [...SETTABLE, 'Site', 'Café.txt']
const ALL_NAMES = [...NAMES, ...SETTABLE.map((name) => `added~${name}`)]
const RULES = ['1', '2', '3', '30d', '30d', 'all']
const AUDIENCES = [['beta'], ['gamma'], ['beta', 'gamma'], ['mesh'], ['none']]

interface Conditions {
  hasWrongClock?: boolean
  hasLimitedMember?: boolean
  isUpdated?: boolean
}

/** A step, as the product and as the model take it. */
type Step = [told: unknown[], real: () => unknown, modelled: () => void]

class Run {
  readonly transcript: string[] = []
  readonly #dice: Dice
  readonly #conditions: Conditions
  readonly #cell: NamesCell
  readonly #member: NamesMember
  #model = new NamesModel()
  #isMigrating = false

  constructor(seed: number, conditions: Conditions) {
    this.#dice = new Dice(seed)
    this.#conditions = conditions
    this.#cell = new NamesCell(this.#dice.fork())
    this.#member = new NamesMember(this.#cell, 'A')
  }

  async play(steps: number): Promise<void> {
    if (this.#conditions.isUpdated) await this.#writeAsReleased()
    for (let step = 0; step < steps; step++) {
      const [told, real, modelled] = await this.#draw()
      this.#note(told)
      this.#model.time = { now: this.#cell.now, agreed: this.#cell.machine.state.applied.time }
      const [code] = await Promise.all([codeOf(real), this.#isMigrating && this.#migrateUntilKilled()])
      expect(code).to.equal(await codeOf(modelled))
      await this.#check()
      this.#cell.now += 1000
    }
    await this.#finishMigration()
    await this.#check()
  }

  #note(told: unknown[]): void {
    const short = (_, value) =>
      [...CIDS, ...OF_LIMITED].indexOf(value) + 1 ? `#${[...CIDS, ...OF_LIMITED].indexOf(value)}` : value
    this.transcript.push(JSON.stringify(told, short))
  }

  #maybe<T>(share: number, choices: readonly T[]): T | undefined {
    return this.#dice.chance(share) ? this.#dice.pick(choices) : undefined
  }

  #add(name: string, cid: string, isLimited: boolean, days?: number, keep?: string) {
    this.#cell.stored.add(cid)
    const options = { mode: 'recursive', expiresInSeconds: days ? days * 86_400 : 'never', added: { name, keep } }
    return this.#member.pins.add(cid, options, askerOf(isLimited ? LIMITED : OWNER))
  }

  #set(name: string, cid: string, how: object) {
    this.#cell.stored.add(cid)
    return this.#member.call(routes.setName, { name, cid, ...how })
  }

  /** While one member runs the last release, the cell writes what that release writes. */
  async #writeAsReleased(): Promise<void> {
    const [dice, cell, released] = [this.#dice, this.#cell, new ReleasedModel()]
    const namesOfLimited = new Map<string, string>()
    cell.isOutdated = true
    for (let steps = dice.whole(4, 18), sets = 0; steps > 0; steps--) {
      cell.now += 1000
      const isLimited = this.#conditions.hasLimitedMember === true && dice.chance(0.3)
      const cid = dice.pick(isLimited ? OF_LIMITED : CIDS)!
      // That release lists ten values.
      if (!isLimited && dice.chance(0.25) && sets++ < 10) {
        const [name, share] = [dice.pick(SETTABLE)!, this.#maybe(0.5, AUDIENCES)]
        this.#note(['released set', name, cid, share])
        await this.#set(name, cid, { share })
        released.set(name, cid, cell.now, { share })
      } else {
        // The limited member has one claim for all names of a CID, so it gives each CID one name.
        const name = isLimited ? namesOfLimited.getOrInsert(cid, dice.pick(NAMES)!) : dice.pick(NAMES)!
        const days = isLimited ? undefined : this.#maybe(0.25, [1, 40])
        if (![undefined, name].includes(this.#model.leftBy(name, {}))) continue
        this.#note(['released add', name, cid, { isLimited, days }])
        await this.#add(name, cid, isLimited, days)
        released.add(name, cid, cell.now, { isLimited, expires: days && cell.now + days * DAY_MS })
      }
      this.#model = released.migrated()
      this.#isMigrating = true
      await this.#member.runTask('migration')
      await this.#check()
    }
    cell.isOutdated = false
  }

  async #migrateUntilKilled(): Promise<void> {
    const other = new NamesMember(this.#cell, 'B', new Fuse(this.#dice.whole(0, 2), this.#dice.chance(0.5)))
    await other.runTask('migration').catch((error) => expect(error).to.be.instanceOf(Crashed))
    other.end()
  }

  async #finishMigration(): Promise<void> {
    const { task } = this.#member.names.migration
    for (let runs = 0; runs < 3; runs++) await this.#member.runTask('migration')
    expect(task.spec.isNeeded!(), 'the migration has work').to.equal(false)
    this.#isMigrating = false
  }

  async #draw(): Promise<Step> {
    const [dice, cell, member, model] = [this.#dice, this.#cell, this.#member, this.#model]
    const isLimited = this.#conditions.hasLimitedMember === true && dice.chance(0.35)
    const [caller, who] = [isLimited ? LIMITED : OWNER, isLimited ? 'limited' : 'owner']
    const name = this.#maybe(0.6, [...model.names.keys()]) ?? dice.pick(NAMES)!
    const { versions = [], isSet = false } = model.names.get(name) ?? {}
    const [cid, keep] = [dice.pick([...CIDS, ...CIDS, ...OF_LIMITED])!, this.#maybe(0.15, RULES)]
    const call = (route, params) => () => member.call(route, { name, ...params }, caller)
    const steps: Record<string, [weight: number, draw: () => Step | Promise<Step>]> = {
      add: [
        12,
        () => {
          const days = model.leftBy(name, { isLimited }) === undefined ? this.#maybe(0.25, [1, 40]) : undefined
          const write = { isLimited, keep, expires: days && cell.now + days * DAY_MS }
          return [
            [name, cid, { days, keep }],
            () => this.#add(name, cid, isLimited, days, keep),
            () => model.add(name, cid, write),
          ]
        },
      ],
      set: [
        isLimited ? 0 : 4,
        () => {
          const [text, how] = [dice.pick(SETTABLE)!, { keep, share: this.#maybe(0.5, AUDIENCES) }]
          return [[text, cid, how], () => this.#set(text, cid, how), () => model.set(text, cid, how)]
        },
      ],
      'share rm': [
        isSet && !isLimited ? 1 : 0,
        () => [[name], () => setShare(member, { kind: 'name', name, audience: [] }), () => model.share(name, [])],
      ],
      revert: [
        2,
        () => {
          const back = dice.whole(1, 2)
          return [
            [name, back],
            call(routes.revertName, { name: `${name}~${back}` }),
            () => model.revert(name, back, isLimited),
          ]
        },
      ],
      drop: [
        versions.length > 0 ? 2 : 0,
        () => {
          const { number } = dice.pick(versions)!
          return [
            [name, number],
            call(routes.removeName, { at: `${number}` }),
            () => model.dropOne(name, number, isLimited),
          ]
        },
      ],
      rm: [1, () => [[name], call(routes.removeName, {}), () => model.remove(name, isLimited)]],
      mv: [
        isLimited || versions.length === 0 ? 0 : 1,
        () => {
          // A name that has a version of the other, with its number and time, counts as an interrupted rename.
          const idOf = ({ number, cid, time }) => `${number} ${cid} ${time}`
          const isApart = (text) =>
            !model.names.get(text)?.versions.some((one) => versions.map(idOf).includes(idOf(one)))
          const to = dice.pick(NAMES.filter(isApart)) ?? name
          return [[name, to], call(routes.renameName, { to }), () => model.rename(name, to)]
        },
      ],
      keep: [
        2,
        () => {
          const rule = dice.pick(RULES)!
          return [[name, rule], call(routes.keepVersions, { keep: rule }), () => model.keep(name, rule, isLimited)]
        },
      ],
      'pin rm': [
        2,
        () => {
          const [root, only] = versions.length > 0 && dice.chance(0.5) ? [versions[0].cid, name] : [cid, undefined]
          const remove = () => member.pins.remove(root, askerOf(caller), { dropsVersions: true, name: only })
          return [[root, only], remove, () => model.unpin(root, only, isLimited)]
        },
      ],
      // A pin with a note has one claim for `add` and for `pin add`.
      'pin add': [
        isLimited || this.#isMigrating ? 0 : 1,
        () => {
          const pin = () => (cell.stored.add(cid), member.pins.add(cid, { expiresInSeconds: 'never' }, askerOf()))
          return [[cid], pin, () => model.pin(cid)]
        },
      ],
      gc: [2, () => [[], () => cell.collectGarbage(), () => {}]],
      copies: [0.5, () => [[!cell.isHeld], () => (cell.isHeld = !cell.isHeld), () => (model.isHeld = cell.isHeld)]],
      clock: [
        this.#conditions.hasWrongClock ? 3 : 0,
        () => {
          const days = dice.pick([-400, -31, -2, 2, 31])!
          cell.now += days * DAY_MS
          return [[days], () => {}, () => {}]
        },
      ],
      // A note that expires takes its number with it, so the numbers are known only after the migration.
      wait: [
        this.#isMigrating ? 1 : 3,
        async () => {
          await this.#finishMigration()
          const days = dice.pick([0, 2, 16, 31])!
          cell.now += days * DAY_MS
          return [[days], () => member.expire().then(() => member.runTask('upkeep')), () => model.sweep()]
        },
      ],
    }
    const kind = dice.pick(Object.entries(steps).flatMap(([one, [weight]]) => Array(2 * weight).fill(one)))!
    const [told, ...sides] = await steps[kind][1]()
    return [[who, kind, ...told], ...sides]
  }

  async #check(): Promise<void> {
    const [cell, model, { names, node }] = [this.#cell, this.#model, this.#member]
    const { found } = await names.own.page({ limit: 100 }, () => true, askerOf())
    expect(found.map(({ name }) => name)).to.have.members([...model.names.keys()])
    for (const text of ALL_NAMES) {
      const [history, name] = [await names.own.history(text, askerOf()), model.names.get(text)]
      const listed = history?.versions().toArray() ?? []
      const line = (number, cid, time, expires = Infinity) => [number, cid, time, this.#isMigrating || expires].join()
      expect(
        listed.map(({ number, cid, time, terms }) => line(number, cid, time, terms?.expires)),
        text,
      ).to.deep.equal(name?.versions.map(({ number, cid, time, expires }) => line(number, cid, time, expires)) ?? [])
      if (name === undefined) continue
      expect([history!.kind, history!.count]).to.deep.equal([name.isSet ? 'set' : 'added', listed.length])
      for (const { cid, expires } of name.versions) {
        expect(cell.stored.has(cid), `${text} lists ${cid}, which is collected`).to.equal(true)
        expect(pinOf(cell.tree, cid)?.expires ?? Infinity).to.be.at.least(expires)
      }
      for (const reader of READERS) {
        const told = historyFor(node, { peerId: reader, cell: reader }, { name: text, proved: listed[0], limit: 100 })
        // Until a name has numbers, its proof is all that another cell gets.
        if (told !== null || !this.#isMigrating)
          expect(told?.versions.map(({ number }) => number) ?? [], `${reader} reads ${text}`).to.deep.equal(
            model.readableBy(reader, text).map(({ number }) => number),
          )
      }
    }
    for (const cid of [...CIDS, ...OF_LIMITED]) {
      const pin = pinOf(cell.tree, cid)
      if (model.isClaimed(cid) || !this.#isMigrating)
        expect(pin !== undefined, `${cid} is pinned`).to.equal(model.isClaimed(cid))
      const audience = grantsOn(cell.tree, pin).flatMap((grant) => grant.audience)
      const readers = READERS.filter((one) => audience.includes(one) || audience.includes('mesh'))
      expect(readers, `the readers of ${cid}`).to.deep.equal(model.readersOf(cid))
    }
  }
}

/** @returns the code of a refusal */
async function codeOf(step: () => unknown): Promise<string | undefined> {
  try {
    await step()
  } catch (error) {
    if (!error.code?.startsWith('E_')) throw error
    return error.code
  }
}

describe('names, beside a plain model', function () {
  this.timeout(600_000)
  const cases: Record<string, Conditions> = {
    'have its versions, pins and readers after each step': {},
    'keep their order under a clock that jumps and goes back': { hasWrongClock: true },
    'let a limited member change only what it has written': { hasLimitedMember: true },
    'lose nothing and publish nothing in a migration that is killed again and again': { isUpdated: true },
    'do all of that at once': { hasWrongClock: true, hasLimitedMember: true, isUpdated: true },
  }
  for (const [at, [title, conditions]] of Object.entries(cases).entries())
    it(title, async () => {
      for (const seed of newSeeds(rounds(40, 5))) {
        const run = new Run(seed * 8 + at, conditions)
        await run.play(conditions.isUpdated ? 25 : 60).catch((error) => {
          error.message = [`seed ${seed}`, ...run.transcript, error.message].join('\n')
          throw error
        })
      }
    })
})
