import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { command, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { counted, someOf } from '../../../base/cli/text.ts'
import { bad, good, warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { Task } from '../../../base/host/task.ts'
import { formatAffected } from '../repo-rows.ts'
import type { AffectedPin, RepoStatDocument, VerifyRow } from '../schemas.ts'
import { findAffected, type SearchLimits } from './affected.ts'
import { Scrub } from './scrub.ts'
import type { StoreHealth } from './store-health.ts'

/** Timers stand still while a machine sleeps, so the scrub looks at the date this often. */
const LOOK_MS = 3_600_000
const START_DELAY_MS = 5000
/** The alerts run `doctor` all the time, so it searches less than `repo verify` does. */
const BRIEF: SearchLimits = { files: 5, blocks: 10_000 }
const THOROUGH: SearchLimits = { files: 100, blocks: 16_777_216 }
const TRACE_MS = 2000
/** A finding must fit into one row of a query. */
const MAX_MESSAGE = 4000

/** Runs the scrub, and reports the state of the disk to `doctor`, `repo` and the metrics. */
export class HealthService {
  readonly #node: NodeContext
  readonly #health: StoreHealth
  readonly #scrub: Scrub
  readonly #task: Task
  readonly #halted: 'off' | 'paused' | undefined

  constructor(node: NodeContext, health: StoreHealth) {
    const { config, metrics, scheduler } = node
    const periodMs = config.content.scrub_period_s * 1000
    this.#node = node
    this.#health = health
    this.#halted = periodMs === 0 ? 'off' : config.power === 'low' ? 'paused' : undefined
    this.#scrub = new Scrub(health.parts, periodMs)
    const run = async (signal: AbortSignal) => this.#task.wake(Math.min(LOOK_MS, await this.#scrub.step(signal)))
    const [everyMs, delayMs] = [Math.min(periodMs, LOOK_MS), Math.min(periodMs, START_DELAY_MS)]
    this.#task = new Task({ name: 'scrub', everyMs, delayMs, run }, scheduler)
    const counters = {
      found: metrics.counter(
        'kairos_repo_damaged_blocks_total',
        'Blocks that were found damaged, missing or unreadable',
      ),
      healed: metrics.counter('kairos_repo_healed_blocks_total', 'Damaged blocks that are whole again'),
      checked: metrics.counter('kairos_repo_scrubbed_bytes_total', 'Bytes of blocks that the scrub has checked'),
    }
    health.damage.onCount = (what) => counters[what].inc()
    this.#scrub.onChecked = (bytes) => counters.checked.inc(bytes)
  }

  start(): void {
    if (this.#halted === undefined) this.#task.start()
  }

  stop(): Promise<void> {
    return this.#task.stop()
  }

  async stat(): Promise<Pick<RepoStatDocument, 'scrub' | 'damage'>> {
    const { recent } = this.#health.damage
    const scrub = { ...(await this.#scrub.progress()), ...(this.#halted && { state: this.#halted, next: null }) }
    if (recent === undefined) return { scrub }
    return {
      scrub,
      damage: { found: recent.found, healed: recent.healed, last: new Date(recent.lastAtMs).toISOString() },
    }
  }

  /** Adds the pins and files that are still affected to the last row of a verification. */
  async *explain(rows: AsyncIterable<VerifyRow>, signal: AbortSignal): AsyncGenerator<VerifyRow> {
    for await (const row of rows) {
      if (row.type === 'end') await Promise.race([this.#health.parts.local.traced(), rest(TRACE_MS, signal)])
      const affected = row.type === 'end' ? await this.#findAffected(THOROUGH, signal) : []
      yield affected.length === 0 ? row : { ...row, affected }
    }
  }

  async check(): Promise<Finding[]> {
    const fault = await this.#health.findWriteFault()
    const remedy = 'check the disk and the system log; the node takes new pins again as soon as it can write'
    const writes = fault === undefined ? [] : [bad('block writes', `the node cannot store blocks: ${fault}`, remedy)]
    return [...writes, this.#checkDamage(), ...(await this.#checkLosses())]
  }

  #checkDamage(): Finding {
    const { recent } = this.#health.damage
    if (recent === undefined) return good('block health', 'no bad block was found in the last week')
    const { found, healed, lastAtMs, lastCause } = recent
    const counts = found === 0 ? '' : `the node found ${counted(found, 'damaged block')} and repaired ${healed}; `
    return warning(
      'block health',
      `${counts}at ${new Date(lastAtMs).toISOString()}, ${lastCause}`,
      suggest`${found === 0 ? 'unless this node was restored without its content, ' : ''}the disk may be failing, so look at its SMART data and the system log; ${command('repo verify', ['--clear'])} ends this warning`,
    )
  }

  async #checkLosses(): Promise<Finding[]> {
    const affected = await this.#findAffected(BRIEF)
    if (affected.length === 0) return []
    const healing = await this.#node.pins?.findHealing?.(affected.map(({ cid }) => cid))
    const unhealed = affected.filter(({ cid }) => !healing?.includes(cid))
    const [[first], lost] = [unhealed, unhealed.map(formatAffected)]
    if (lost.length === 0) {
      const message = `the node is fetching blocks of ${counted(affected.length, 'pin')} again from a whole copy`
      return [warning('lost blocks', message, suggest`${command('pin status', ['--local'])} shows the progress`)]
    }
    const remedy = suggest`check that this disk takes writes; start a node that has the content, or add the files again; ${kairos('repo verify')} lists them; if the content is gone for good, run ${command('pin rm', [first!.cid, '--all-claims'], { if: 'content-lost' })}`
    return [bad('lost blocks', `blocks are damaged or missing in ${someOf(lost)}`.slice(0, MAX_MESSAGE), remedy)]
  }

  async #findAffected(limits: SearchLimits, signal?: AbortSignal): Promise<AffectedPin[]> {
    const { cellState } = this.#node
    const affected = await findAffected(this.#health, limits, signal)
    return affected.map((pin) => ({ ...pin, name: (cellState && pinOf(cellState.tree, pin.cid)?.name) ?? '' }))
  }
}
