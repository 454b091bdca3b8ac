import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import type { Operators } from '../chain/operators.ts'
import { askHttps, type selfMadeHttps } from '../network/https.ts'
import { eventually } from '../processes.ts'
import type { Receiver } from '../servers/receiver.ts'

/** The node `desk`, which is backed up and restored, beside the operator `friend`. No argument has a space. */
export class Cell {
  /** What the features have printed for later use. */
  readonly made: Record<string, string> = {}
  /** What the restored node has: its key, the stores of its features, and the blocks of its pins. */
  has = { key: true, stores: true, content: true }
  /** What `kairos restore` has said. */
  notes = ''
  readonly receiver: Receiver
  readonly #mesh: Operators
  readonly #site: Awaited<ReturnType<typeof selfMadeHttps>>
  #paths = 0

  constructor(mesh: Operators, receiver: Receiver, site: Awaited<ReturnType<typeof selfMadeHttps>>) {
    this.#mesh = mesh
    this.receiver = receiver
    this.#site = site
  }

  path(name: string): string {
    return this.#mesh.stage.path(name)
  }

  newPath(): string {
    return this.path(`new-${++this.#paths}`)
  }

  async file(name: string, text: string): Promise<string> {
    await writeFile(this.path(name), text)
    return this.path(name)
  }

  async did(command: string, node = 'desk'): Promise<string> {
    return (await this.#mesh.stage.did(node, command.split(' '))).trim()
  }

  /** Repeats a command until it says this, whatever its exit code. */
  async says(command: string, wanted = /./, node = 'desk'): Promise<void> {
    let said = ''
    const look = async () => {
      const { stdout, stderr } = await this.#mesh.stage.kairos(node, command.split(' '))
      said = stdout + stderr
      return wanted.test(said)
    }
    await eventually(command, look, 20_000).catch(() => assert.match(said, wanted, `kairos ${command} said: ${said}`))
  }

  wasTold(wanted: RegExp): RegExpExecArray {
    return wanted.exec(this.notes.replaceAll(/ --path \S+/g, '')) ?? assert.fail(`${wanted} is not in: ${this.notes}`)
  }

  async statusOfLink(link: string): Promise<number> {
    return (await askHttps(this.#site, `${new URL(link).pathname}/manifest`)).status
  }
}
