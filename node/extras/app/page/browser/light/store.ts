import { clear, createStore, get, set } from 'idb-keyval'
import type { Joined } from '../../../../../../protocols/admission/index.ts'
import type { LightEpoch } from './messages.ts'

/** The database of the light node in this browser. */
const database = createStore('kairos-light', 'values')

/** What a node keeps of its membership, as its files `node.key`, `genesis` and `certificate` do. */
export interface Place extends Joined {
  /** Raw private key; it never leaves this browser. */
  key: Uint8Array
  name: string
  /** Members to dial first. */
  bootstrap: string[]
  /** HEIGHT:CID of a recent epoch, where the genesis was too old to be trusted alone. */
  checkpoint: string | null
}

export const readPlace = (): Promise<Place | undefined> => get('place', database)
export const writePlace = (place: Place): Promise<void> => set('place', place, database)
/** The newest epoch that was verified here. */
export const readEpoch = (): Promise<LightEpoch | undefined> => get('epoch', database)
export const writeEpoch = (epoch: LightEpoch): Promise<void> => set('epoch', epoch, database)

export const forgetAll = (): Promise<void> => clear(database)

/** Small values, as the database of a node keeps them. */
export const values = {
  get: (key: string | Uint8Array): Promise<Uint8Array | undefined> => get(`value ${key}`, database),
  put: (key: string | Uint8Array, value: Uint8Array): Promise<void> => set(`value ${key}`, value, database),
}
