import type { NodeContext } from '../../base/host/node-context.ts'
import type { AttestingState } from '../../mesh/cell/index.ts'
import { Migration } from './migration/migration.ts'
import { OwnNames } from './own-names.ts'
import { Upkeep } from './upkeep.ts'
import { Versions } from './versions.ts'

/** The parts of the names that only a full node has. */
export class CellNames {
  readonly node: NodeContext
  readonly cell: AttestingState
  readonly versions: Versions
  readonly upkeep: Upkeep
  readonly migration: Migration
  readonly own: OwnNames
  #unsubscribe = (): void => {}

  constructor(node: NodeContext, cell: AttestingState, isCell: (name: string) => boolean) {
    this.node = node
    this.cell = cell
    this.versions = new Versions(cell, (peerId) => node.membership.member(peerId)?.name ?? peerId)
    this.upkeep = new Upkeep(node, cell, this.versions)
    this.migration = new Migration(node, cell, this.versions)
    this.own = new OwnNames(cell, this.migration, isCell)
  }

  start(): void {
    const changed = (keys?: readonly string[]): void => {
      this.upkeep.changed(keys)
      this.migration.changed(keys)
    }
    this.#unsubscribe = this.cell.subscribe(changed, changed)
    this.upkeep.task.start()
    this.migration.task.start()
  }

  async stop(): Promise<void> {
    this.#unsubscribe()
    await Promise.all([this.upkeep.task.stop(), this.migration.task.stop()])
  }
}
