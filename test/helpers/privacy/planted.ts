/** Puts a marker into every kind of data of the cell `home`, which has the full node desk and the light node sensor. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { tinyLlama } from '../compute/model-files.ts'
import type { Household } from '../cell/household.ts'
import type { Markers } from './markers.ts'

export const SITES = ['desk', 'sensor']
export const SIGNALS = SITES.flatMap((site) => [`heat-${site}`, `meters-${site}`])
const EMPTY_PROGRAM = Buffer.from('0061736d01000000', 'hex')

export class Planted {
  /** The CIDs that the strangers know, by the label of the marker in their block. */
  readonly cids = new Map<string, string>()
  readonly made: Record<string, any> = {}
  readonly #mesh: Household
  readonly #markers: Markers

  constructor(mesh: Household, markers: Markers) {
    this.#mesh = mesh
    this.#markers = markers
  }

  /** Creates the things that hold data, each with a marker for a name that the strangers do not know. */
  async create(): Promise<void> {
    const [mesh, mark] = [this.#mesh, (label: string) => this.#markers.text(label)]
    for (const site of SITES) {
      await this.#did(site, `signal add heat-${site} --push --level --keep 1d`)
      await this.#did(site, `signal add meters-${site} --push --series --keep 1d`)
      await this.#did(site, `signal add ${mark(`name of a signal of ${site}`)} --push --level --keep 1d`)
      await this.#did(site, `signal add ${mark(`name of an oscillator of ${site}`)} --oscillator --rhythm 1s`)
    }
    await this.#did('desk', 'space create house')
    await this.#did('desk', `space create ${mark('name of a space')}`)
    await this.#did('desk', `name set ${mark('name')} ${await this.#add('desk', 'any text')}`)
    await this.#did('desk', `schema add ${mark('name of a schema')} ${await this.#file('{"type":"object"}')}`)
    await this.#did('desk', `token create ${mark('name of a token')} --allow pin.read`)
    await this.#did('desk', `channel add ${mark('name of a channel')} --webhook http://127.0.0.1:9/${mark('webhook')}`)
    await this.#did('desk', `alert silence stalled --reason ${mark('reason of a silence')}`)
    await this.#did('desk', `data add ${mark('name of a data set')} ${await this.#file('x,kind\n1,a\n')} --budget 8`)
    await writeFile(mesh.stage.path('tiny.gguf'), tinyLlama('tiny'))
    await this.#did('desk', `model add ${mesh.stage.path('tiny.gguf')} --name ${mark('name of a model')}`)
    await mkdir(mesh.stage.path('papers'))
    this.made.name = mark('name of a folder')
    const flags = `--name ${this.made.name} --key-file ${mesh.stage.path('papers.key')} --json`
    this.made.folder = JSON.parse(await this.#did('desk', `folder add ${mesh.stage.path('papers')} ${flags}`)).id
    await this.#did('desk', 'memory keep')
    // A want for this block is still open when the block is added.
    this.cids.set('late pin', await this.#add('desk', mark('late pin'), '--only-hash'))
    await this.#did('desk', 'kv set shared/news public')
  }

  /** Writes new data into all of it. The labels of its markers begin with `age`. */
  async fill(age: string): Promise<void> {
    const [mesh, mark] = [this.#mesh, (label: string) => this.#markers.text(`${age} ${label}`)]
    const add = async (node: string, label: string, flags = '') => {
      const cid = await this.#add(node, mark(label), flags)
      this.cids.set(`${age} ${label}`, cid)
      return cid
    }
    // The strangers go on asking for what they have once been able to read.
    for (const label of this.cids.keys()) if (!/ (pin|record of readings)$/.test(label)) this.cids.delete(label)
    this.made.pin = await add('desk', 'pin')
    await this.#did('desk', `pin add ${this.made.pin} --name ${mark('name of a pin')} --metadata a=${mark('metadata')}`)
    await add('desk', 'unpinned block', '--no-pin')
    await add('sensor', 'block of a light node', '--no-pin')
    this.#markers.cid(`${age} CID of a pin`, await this.#add('desk', `an unknown pin, ${age}`))
    const page = (this.made.page = await this.#add('desk', `a page, ${age}`))
    this.#markers.cid(`${age} value of a name`, page)
    await this.#did('desk', `name set site ${page}`)
    this.made.ipns = (await this.#did('desk', 'name publish site')).trim()
    await this.#did('desk', `kv set door ${mark('value of a key')}`)
    await this.#did('desk', `kv set shared-${mark('key')} 1`)

    const job = `${await this.#add('desk', EMPTY_PROGRAM)} --label no=node --detach ${mark('argument of a job')}`
    this.made.job = (await this.#did('desk', `job run ${job}`)).match(/baf\w+/)![0]
    this.cids.set(`${age} argument of a job`, this.made.job)

    await writeFile(mesh.stage.path('papers', mark('path in a folder')), mark('file in a folder'))
    await writeFile(mesh.stage.path('papers', 'letter.txt'), mark('file in a folder'))
    await this.#did('desk', `folder status ${this.made.name} --wait`)
    this.made.version = (await this.#did('desk', `folder history ${this.made.name} --json`)).match(/baf\w+/)![0]
    await this.markBlock(`${age} version of a folder`, this.made.version)

    for (const site of SITES) await this.#did(site, `memory snapshot --note ${mark(`journal entry of ${site}`)}`)
    const [sealed] = (await this.#did('desk', 'memory seal --json')).match(/bafyrei\w+/)!
    await this.markBlock(`${age} sealed memory`, sealed)
    const hour = age === 'early' ? 12 : 13
    const table = await this.#file(`time,value\n2025-01-31 ${hour}:00,${hour}.5\n`)
    await this.#did('desk', `signal import heat-desk ${table}`)
    await this.speak(age)
    this.made.stateRoot = (await mesh.json('desk', 'cell', 'snapshot')).root
    this.cids.set(`${age} agreed state`, this.made.stateRoot)
  }

  /** Shares what can be shared by name, or with `none` ends that. */
  async share(audience: string): Promise<void> {
    const signals = SIGNALS.map((signal) => `signal set ${signal}`)
    for (const line of [`pin add ${this.made.pin}`, `name set site ${this.made.page}`, 'space set house', ...signals])
      await this.#did('desk', `${line} --share ${audience}`)
  }

  /** Sends what travels by gossip. */
  async speak(age: string): Promise<void> {
    const mark = (label: string) => this.#markers.text(`${age} ${label}`)
    for (const site of SITES) {
      await this.#did(site, `reg set house/${site} ${mark(`register of ${site}`)}`)
      await this.#did(site, `topic pub ${mark('subject')} ${mark(`message of ${site}`)}`)
    }
    for (let count = 0; count < 3; count++) {
      for (const site of SITES) {
        await this.#push(site, `heat-${site}`, `room value=${this.#markers.number(`${age} reading of ${site}`)}`)
        await this.#push(site, `meters-${site}`, `meter,room=${mark(`series of ${site}`)} value=1`)
        await this.#push(site, this.#markers.text(`name of a signal of ${site}`), 'room value=1')
      }
      await delay(1000)
    }
  }

  /** For a block that is encrypted or made by the node, its own bytes are the marker. */
  async markBlock(label: string, cid: string): Promise<void> {
    const answer = await this.#post('desk', `api/v0/block/get?arg=${cid}`)
    this.#markers.bytes(label, Buffer.from(await answer.arrayBuffer()).subarray(-128))
    this.cids.set(label, cid)
  }

  #push(site: string, signal: string, line: string) {
    return this.#post(site, `write?db=${signal}`, line)
  }

  async #post(node: string, path: string, body?: string): Promise<Response> {
    const read = async (file) => (await readFile(this.#mesh.stage.path(node, file), 'utf8')).trim()
    const headers = { authorization: `Bearer ${await read('api.token')}` }
    const answer = await fetch(`${await read('api')}/${path}`, { method: 'POST', headers, body })
    if (!answer.ok) throw new Error(`${path} on ${node}: ${await answer.text()}`)
    return answer
  }

  #did(node: string, line: string): Promise<string> {
    return this.#mesh.did(node, ...line.trim().split(' '))
  }

  async #add(node: string, content: string | Buffer, flags = ''): Promise<string> {
    return (await this.#did(node, `add -Q ${await this.#file(content)} ${flags}`)).trim()
  }

  async #file(content: string | Buffer): Promise<string> {
    await writeFile(this.#mesh.stage.path('input'), content)
    return this.#mesh.stage.path('input')
  }
}
