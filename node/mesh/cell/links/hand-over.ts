import { messageOf } from '../../../../protocols/shared/errors.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import type { CellService } from '../types.ts'
import { betterLeader } from './link-map.ts'
import type { LinkSurvey } from './survey.ts'

/**
 * Another voter must reach more for this long. Members notice at slightly different times that one has left or
 * returned.
 */
const CONFIRM_MS = 6_000
/** While a member is away and no voter reaches it, the voters are asked this often. */
const SURVEY_EVERY_MS = 5_000
/** The pause after a hand-over doubles while leadership keeps coming back, for example from a voter with a wrong clock. */
const FIRST_PAUSE_MS = 10_000
const LONGEST_PAUSE_MS = 600_000

export interface HandOverInit {
  cell: Pick<CellService, 'members' | 'transfer'>
  isLeader(): boolean
  survey: Pick<LinkSurvey, 'own' | 'take'>
  log: Pick<Log, 'info' | 'warn'>
  now?: () => number
}

/** Makes a leader that cannot reach every member hand over to a voter that reaches more. */
export class HandOver {
  readonly #init: Required<HandOverInit>
  /** The time since which some voter has reached more members than this leader at every check. */
  #outreachedAt: number | undefined
  #notBefore = -Infinity
  #handedOverAt = -Infinity
  #repeats = 0

  constructor(init: HandOverInit) {
    this.#init = { now: () => performance.now(), ...init }
  }

  /** Called every few seconds, one call at a time. It sends nothing while this node reaches everybody or does not lead. */
  async look(signal: AbortSignal): Promise<void> {
    const { isLeader, now } = this.#init
    if (now() < this.#notBefore) return
    const better = isLeader() ? await this.#findBetter(signal) : undefined
    if (better === undefined || signal.aborted) return void (this.#outreachedAt = undefined)
    this.#outreachedAt ??= now()
    if (now() - this.#outreachedAt >= CONFIRM_MS) await this.#transfer(better)
  }

  async #findBetter(signal: AbortSignal): Promise<{ peerId: string; name: string } | undefined> {
    const { cell, survey, now } = this.#init
    const members = (await cell.members({ stale: true })).filter(({ sleeps }) => !sleeps)
    const self = members.find(({ isSelf }) => isSelf)?.peerId
    const reached = new Set([self, ...survey.own().map(({ peerId }) => peerId)])
    if (self === undefined || members.every(({ peerId }) => reached.has(peerId))) return undefined
    const voters = members.filter(({ counts }) => counts === 'voter').map(({ peerId }) => peerId)
    const learners = members.filter(({ counts }) => counts !== 'voter').map(({ peerId }) => peerId)
    const map = await survey.take([...voters, ...learners], signal)
    const peerId = betterLeader(self, { voters, learners }, map)
    const better = members.find((member) => member.peerId === peerId)
    if (better !== undefined) return better
    this.#notBefore = now() + SURVEY_EVERY_MS
    return undefined
  }

  async #transfer({ peerId, name }: { peerId: string; name: string }): Promise<void> {
    const { cell, log, now } = this.#init
    const isRepeated = now() - this.#handedOverAt < 2 * LONGEST_PAUSE_MS
    this.#repeats = isRepeated ? this.#repeats + 1 : 0
    this.#handedOverAt = now()
    this.#notBefore = now() + backoffMs(this.#repeats, FIRST_PAUSE_MS, LONGEST_PAUSE_MS)
    this.#outreachedAt = undefined
    log.info('this node cannot reach every member of its cell, so it hands the leadership over', { to: name })
    await cell.transfer(peerId).catch((error: unknown) => {
      log.warn('the leadership was not handed over', { to: name, reason: messageOf(error) })
    })
  }
}
