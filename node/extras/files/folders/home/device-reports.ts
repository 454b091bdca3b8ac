/** Keeps what each device of a folder last said about its progress. Nothing is deleted because of a report. */
import type { Tree } from '../../../../../consensus/cell-state/index.ts'
import { Semaphore } from '../../../../../protocols/shared/semaphore.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { folderRoles, folders } from './commands.ts'
import type { DeviceReport, FolderAnswers } from './schemas.ts'

const keyOf = (id: string, peerId: string): string => `${id}/${peerId}`
const listedIn = (tree: Tree, id: string): string[] =>
  folders.get(tree, id)?.isRemoved === false ? Object.values(folderRoles.get(tree, id) ?? {}).flat() : []

export class DeviceReports {
  readonly #node: NodeContext
  readonly #writing = new Semaphore(1)

  constructor(node: NodeContext) {
    this.#node = node
  }

  async answer(id: string, peerId: string, report: DeviceReport | null): Promise<FolderAnswers['devices']> {
    const store = this.#node.store('folder-reports')
    if (report !== null) return this.#writing.run(() => this.#keep(keyOf(id, peerId), report)).then(() => [])
    const rowOf = async (device: string): Promise<FolderAnswers['devices'][number]> => {
      const stored = await store.get(keyOf(id, device))
      const last = stored === undefined ? null : JSON.parse(Buffer.from(stored).toString())
      return { peerId: device, report: last }
    }
    return Promise.all(listedIn(this.#node.cellState!.tree, id).map(rowOf))
  }

  /** The reports of removed nodes and folders go whenever a new device reports, which bounds their number. */
  async #keep(key: string, report: DeviceReport): Promise<void> {
    const store = this.#node.store('folder-reports')
    for await (const other of (await store.has(key)) ? [] : store.keys()) {
      const [id = '', peerId = ''] = Buffer.from(other).toString().split('/')
      if (!listedIn(this.#node.cellState!.tree, id).includes(peerId)) await store.del(other)
    }
    const record = JSON.stringify({ ...report, at: Math.floor(this.#node.clock.now()) })
    await store.put(key, Buffer.from(record), { sync: false })
  }
}
