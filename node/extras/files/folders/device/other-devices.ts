/** Tells the home cell how far this device has got, and reads there how far the others have. */
import { isDeepStrictEqual } from 'node:util'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import { isOnTrial } from '../../../../base/host/trial.ts'
import { GUEST_FORMAT } from '../format/index.ts'
import type { DeviceReport } from '../home/schemas.ts'
import type { SyncStatus } from '../sync/ports.ts'
import type { FolderStatus } from './routes.ts'
import { membersOf } from './sharing.ts'
import type { Device, Vault } from './vault.ts'

const REPORT_MS = 2000

export class Reporter {
  readonly #device: Device
  readonly #vault: Vault
  readonly #sending = new Semaphore(1)
  #latest: DeviceReport | undefined
  #sent: DeviceReport | undefined
  #isQueued = false

  constructor(device: Device, vault: Vault) {
    this.#device = device
    this.#vault = vault
  }

  /** A report that reaches no node is sent again after the next round. */
  note({ state, version, skipped }: SyncStatus, isPartial: boolean): void {
    const head = this.#vault.opened?.version
    const merged = head !== undefined && head.cid === version ? { version, sequence: head.sequence } : this.#latest
    if (merged === undefined || membersOf(this.#device.node, this.#vault).length < 2) return
    const progress = { version: merged.version, sequence: merged.sequence, state, skipped: skipped.length, isPartial }
    // A release on trial may still be replaced by the earlier one.
    this.#send(isOnTrial() ? progress : { ...progress, format: GUEST_FORMAT })
  }

  /** Says that this device no longer syncs the folder. */
  async leave(): Promise<void> {
    if (this.#latest !== undefined) this.#send({ ...this.#latest, state: 'left' })
    await this.settled()
  }

  async settled(): Promise<void> {
    await this.#sending.settled()
  }

  #send(report: DeviceReport): void {
    this.#latest = report
    if (this.#isQueued) return
    this.#isQueued = true
    void this.#sending.run(async () => {
      this.#isQueued = false
      const latest = this.#latest!
      if (isDeepStrictEqual(latest, this.#sent)) return
      const { home } = this.#device
      const answers = await home.devices(this.#vault.address, latest, AbortSignal.timeout(REPORT_MS)).catch(() => [])
      this.#sent = answers.length > 0 ? latest : undefined
    })
  }
}

/** Asks the home cell about each device but this one. @returns undefined if none of its nodes has answered */
export async function otherDevices(
  { node, home }: Device,
  vault: Vault,
  signal: AbortSignal,
): Promise<FolderStatus['devices']> {
  const others = membersOf(node, vault).filter(({ peerId }) => peerId !== node.membership.self.peerId)
  if (others.length === 0) return []
  const answers = await home.devices(vault.address, null, signal)
  if (answers.length === 0) return undefined
  const head = vault.opened!.version
  return others.map(({ peerId, name }) => {
    const rows = answers.flat().filter((row) => row.peerId === peerId)
    const [last] = rows.flatMap(({ report }) => report ?? []).sort((a, b) => b.at - a.at)
    if (last === undefined) return { peerId, name, progress: null }
    const { sequence, at, format: _, ...said } = last
    const versionsBehind = last.version === head.cid ? 0 : sequence < head.sequence ? head.sequence - sequence : null
    const when = { at: new Date(at).toISOString(), ageSeconds: Math.max(0, Math.round((node.clock.now() - at) / 1000)) }
    return { peerId, name, progress: { ...said, versionsBehind, ...when } }
  })
}
