// A ticket holds no key. This device remembers each invitation, and shares the folder with the node that redeems it.
import { randomBytes } from 'node:crypto'
import { z } from 'zod'
import { command, suggest } from '../../../../../protocols/shared/advice.ts'
import { defineCodec } from '../../../../../protocols/shared/codec.ts'
import { messageOf } from '../../../../../protocols/shared/errors.ts'
import type { Feature, RunningFeature } from '../../../../base/host/feature.ts'
import { bad } from '../../../../base/host/findings.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { ScheduledTasks } from '../../../../base/host/scheduler.ts'
import { OWNER } from '../../../../base/http/caller.ts'
import { requireOrigin } from '../../../mesh/https/index.ts'
import { shareFolder } from '../device/routes.ts'
import { STORE } from './feature.ts'

const LOOK_EVERY_MS = 2000
/** A node that has redeemed its ticket in time may first connect to this device this much later. */
const GRACE_MS = 7 * 86_400_000

const invitation = z.strictObject({ id: z.string(), as: z.enum(['owner', 'writer', 'reader']), until: z.int() })
type Invitation = z.infer<typeof invitation>
const codec = defineCodec('folder invitation', 256, invitation)

type InviteToFolder = NonNullable<Feature['inviteToFolder']>

export class Invitations {
  readonly #node: NodeContext
  /** By the random right that marks the invited node's certificate. */
  readonly #open = new Map<string, Invitation>()
  readonly problems = new Map<string, string>()
  #tasks: ScheduledTasks | undefined

  constructor(node: NodeContext) {
    this.#node = node
  }

  async start(): Promise<void> {
    for await (const [mark, value] of this.#node.store(STORE).entries())
      this.#open.set(Buffer.from(mark).toString(), codec.decode(value))
    this.#schedule()
  }

  async stop(): Promise<void> {
    await this.#tasks?.stop()
  }

  async invite(
    { folder, as, phone }: Parameters<InviteToFolder>[1],
    issue: Parameters<InviteToFolder>[2],
    signal: AbortSignal,
  ): ReturnType<InviteToFolder> {
    const { api, membership } = this.#node
    // The dry run refuses a device that does not own the folder, and a guest for which the folder is not ready.
    const self = membership.self.peerId
    const { document } = await api.call(
      shareFolder,
      { name: folder, node: self, as, dryRun: true },
      { caller: OWNER, signal },
    )
    const mark = `folder.sync:invitation-${randomBytes(16).toString('hex')}`
    const host = phone ? await requireOrigin(this.#node, signal) : undefined
    // A phone keeps its one key, so it must be able to open the folders that are shared with it later.
    const expires = await issue([`folder.sync:${document.id}`, mark, ...(phone ? ['folder.sync'] : [])], host)
    const until = expires + GRACE_MS
    await this.#node.store(STORE).put(mark, codec.encode({ id: document.id, as, until }))
    this.#open.set(mark, { id: document.id, as, until })
    this.#schedule()
    return { id: document.id, name: document.name }
  }

  #schedule(): void {
    if (this.#open.size > 0) {
      const run = (signal: AbortSignal) => this.#seal(signal)
      this.#tasks ??= this.#node.scheduler.schedule([{ name: 'share invited folders', everyMs: LOOK_EVERY_MS, run }])
    } else {
      void this.#tasks?.stop()
      this.#tasks = undefined
    }
  }

  async #seal(signal: AbortSignal): Promise<void> {
    const { api, clock, membership } = this.#node
    for (const [mark, { id, as, until }] of this.#open) {
      const marked = membership
        .members()
        .filter(({ cell, allow }) => cell === membership.self.cell && allow?.includes(mark))
      const [member] = marked
      try {
        if (clock.earliest() <= until) {
          if (member === undefined || clock.latest() > until) continue
          // Another issuer can copy the mark from the first certificate that has it.
          if (marked.length > 1) throw new Error('several nodes claim one invitation')
          await api.call(shareFolder, { name: id, node: member.peerId, as }, { caller: OWNER, signal })
        }
        await this.#node.store(STORE).del(mark)
        this.#open.delete(mark)
        this.problems.delete(mark)
      } catch (error) {
        this.problems.set(
          mark,
          `folder ${id} is not yet shared with the invited node ${member?.name}: ${messageOf(error)}`,
        )
      }
    }
    this.#schedule()
  }
}

export function create(node: NodeContext): RunningFeature<Invitations> {
  const invitations = new Invitations(node)
  return {
    provides: invitations,
    start: () => invitations.start(),
    stop: () => invitations.stop(),
    checks: () =>
      Array.from(invitations.problems.values(), (problem) =>
        bad(
          'folder invitations',
          problem,
          suggest`run ${command('folder share', ['FOLDER', 'PEER'], { if: 'chosen' })} for the right node`,
        ),
      ),
  }
}
