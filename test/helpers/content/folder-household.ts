import { offersPage, offersRequest, sliceRequest } from '../../../node/extras/files/folders/sync/direct/schemas.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { Device, MemoryVersions } from './folder-devices.ts'

export const DAY_MS = 86_400_000
const unreachable = () => new CodedError('E_PEER_UNREACHABLE', 'it is away')

/** A device that takes part in direct sync. It asks its home cell as the loop does, and syncs directly if that fails. */
export class Laptop extends Device {
  reachesHome = true
  /** Devices in the same place are connected. A device without a place is asleep. */
  place: string | undefined = 'table'
  /** The access list that the home cell has last shown to this device. */
  list: string | undefined

  override async round(signal = new AbortController().signal) {
    try {
      return await super.round(signal)
    } catch (error) {
      if (error.code !== 'E_PEER_UNREACHABLE' || !this.merger!.direct!.isPossible) throw error
      return this.merger!.roundAway(signal)
    }
  }

  get direct() {
    return this.merger!.direct!.status()!
  }

  get trash() {
    return this.merger!.folder.trash
  }
}

/** The devices of one folder, and the network between them. */
export class Household {
  readonly versions = new MemoryVersions()
  readonly devices: Laptop[]
  /** Sees each request that a device has answered. */
  onAnswer: (from: Laptop, to: Laptop, request: any) => void = () => {}
  #lists = 0

  constructor(names: string[], options = (_name: string) => ({})) {
    this.devices = names.map((name) => new Laptop(name, this.versions, options(name)))
    for (const device of this.devices) this.#connect(device)
    this.share(names)
  }

  share(writers: string[], isDirect?: boolean): void {
    this.versions.sharing = { list: String(++this.#lists).padStart(64, '0'), writers, isDirect }
    this.versions.commit('owner', [])
  }

  setHome(isOn: boolean): void {
    for (const device of this.devices) device.reachesHome = isOn
  }

  pass(ms: number): void {
    for (const { disk } of this.devices) disk.now += ms
  }

  /** Runs the rounds of the devices that are awake until nothing changes any more. */
  async settle(devices = this.devices.filter(({ place }) => place !== undefined)): Promise<void> {
    const describe = () =>
      JSON.stringify([this.versions.head.id, devices.map((one) => [one.files, one.merger?.folder.index.handed.cursor])])
    for (let pass = 0, before = '', calm = 0; calm < 2; pass++) {
      if (pass === 20) throw new Error('the devices do not settle')
      for (const device of devices)
        await device.sync().catch((error) => {
          if (error.code !== 'E_PEER_UNREACHABLE') throw error
        })
      calm = describe() === before ? calm + 1 : 0
      before = describe()
    }
  }

  #connect(device: Laptop): void {
    const find = (name: string) => this.devices.find((one) => one.name === name)
    const isConnected = (name: string) => device.place !== undefined && find(name)?.place === device.place
    device.beforeHome = () => {
      if (!device.reachesHome || device.place === undefined) throw unreachable()
      device.list = this.versions.sharing!.list
      device.readOnly = !this.versions.sharing!.writers.includes(device.name)
    }
    device.neighbours = {
      self: device.name,
      folderId: 'f'.repeat(64),
      newestList: () => device.list,
      nameOf: (name) => name,
      isConnected,
      seek: () => {},
      call: async (name, request) => {
        const other = find(name)!
        device.disk.before('call', '')
        if (!isConnected(name) || other.merger === undefined) throw unreachable()
        const decoded = { op: request.op, ...(request.op === 'read' ? sliceRequest : offersRequest).parse(request) }
        const answer = await other.merger.direct!.meetings.answer(decoded, device.name)
        this.onAnswer(other, device, request)
        return request.op === 'read' ? answer : offersPage.parse(answer)
      },
    }
  }
}
