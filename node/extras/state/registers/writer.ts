import { MAX_VALUE_BYTES, MAX_WRITE_BYTES } from '../../../../protocols/registers/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { hasLeftMesh } from '../../../mesh/membership/index.ts'
import { adviceOnOrphan } from './checks.ts'
import { signEntry, toHex, type Entry } from './entry.ts'
import { departuresOf } from './feature.ts'
import { HELD_LIMITS, OWN_LIMITS } from './limits.ts'
import { bodyFor, type Plan } from './plans.ts'
import type { Space, Spaces } from './spaces.ts'

/** Signs and stores this node's own writes. It needs no other node. */
export class Writer {
  readonly #node: Pick<NodeContext, 'chain' | 'privateKey' | 'clock' | 'membership'>
  readonly #spaces: Spaces
  readonly #send: (entry: Entry) => void
  /** The writes that are not on disk yet, by `SPACE/KEY`. */
  readonly #writing = new Map<string, Promise<unknown>>()

  constructor(node: NodeContext, spaces: Spaces, send: (entry: Entry) => void) {
    this.#node = node
    this.#spaces = spaces
    this.#send = send
  }

  /**
   * Resolves when the entries are on disk. Writes of the same key wait for each other, so that no counter is used twice.
   *
   * @param decide - is called again after each wait
   * @param check - may refuse the plans
   * @throws {CodedError} E_SPACE_READ_ONLY, E_SPACE_FULL, E_REG_TOO_LARGE
   */
  async write(space: Space, decide: () => Plan[], check: (plans: Plan[]) => Promise<void>): Promise<void> {
    const { cell } = this.#node.membership.self
    const present = (): string => space.writers.filter((one) => !hasLeftMesh(this.#node, one)).join(' or ')
    if (!space.writers.includes(cell))
      throw new CodedError('E_SPACE_READ_ONLY', `the cell ${cell} may read the space ${space.label} but not write it`, {
        hint: present()
          ? `write on a node of ${present()}`
          : `its writers have left the mesh; ${adviceOnOrphan(space.label)}`,
      })
    for (;;) {
      const plans = decide()
      const keys = plans.flatMap(({ values }) => [...values.keys()].map((key) => `${space.id}/${key}`))
      const busy = keys.map((key) => this.#writing.get(key)).find((write) => write !== undefined)
      if (busy !== undefined) {
        await busy
        continue
      }
      const written = this.#commit(space, plans, check).finally(() => keys.forEach((key) => this.#writing.delete(key)))
      const settled = written.catch(() => undefined)
      for (const key of keys) this.#writing.set(key, settled)
      return written
    }
  }

  async #commit(space: Space, plans: Plan[], check: (plans: Plan[]) => Promise<void>): Promise<void> {
    const { privateKey, clock } = this.#node
    plans.forEach(checkSize)
    // The bodies are made before the first wait, so that they cover only what the plans have seen.
    const writer = toHex(privateKey.publicKey.raw)
    const bodies = plans.map((plan) => bodyFor(space.replica, space.id, writer, clock.now(), plan))
    await check(plans)
    const entries = await Promise.all(bodies.map((body) => signEntry(privateKey, body)))
    for (const [at, entry] of entries.entries()) await this.#requireRoom(space, entry, plans[at]!)
    if (departuresOf.get(this.#node.membership))
      throw new CodedError('E_STOPPING', 'this node is leaving its cell, so nothing was written', {
        hint: 'write on another node',
      })
    for (const entry of await this.#spaces.merge(space, entries)) this.#send(entry)
  }

  async #requireRoom(space: Space, entry: Entry, { isTidying }: Plan): Promise<void> {
    const limits = isTidying === true ? HELD_LIMITS : OWN_LIMITS
    if (this.#spaces.limitFor(space, entry, limits) === undefined) return
    await this.#spaces.archive(1)
    const limit = this.#spaces.limitFor(space, entry, limits)
    if (limit !== undefined)
      throw new CodedError('E_SPACE_FULL', `the space ${space.label} has reached the limit of ${limit}`, {
        hint: `delete registers with ${kairos('reg rm')} or a space with ${kairos('space rm')}, or use another space`,
      })
  }
}

function checkSize({ values }: Plan): void {
  const sizes = [...values.values()].map((value) => Buffer.byteLength(value ?? ''))
  const hint = `store large data with ${kairos('add')}, and write the CID`
  if (sizes.some((size) => size > MAX_VALUE_BYTES))
    throw new CodedError('E_REG_TOO_LARGE', `a value has ${Math.max(...sizes)} bytes, and the limit is 64 KiB`, {
      hint,
    })
  if (sizes.reduce((sum, size) => sum + size) > MAX_WRITE_BYTES)
    throw new CodedError('E_REG_TOO_LARGE', 'the entangled values are larger than 128 KiB together', { hint })
}
