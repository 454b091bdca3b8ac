import type { Rescue } from '../../../base/host/rescue.ts'
import { folders } from './feature.ts'
import { exchangeOwner, listFolderOwners } from './home/records.ts'

export const rescue: Partial<Rescue> = {
  listFolderOwners,
  exchangeOwner,
  replaceFormerKey: async (node, former, signal) => (await node.load(folders)).replaceFormerKey(former, signal),
  checkKeyPlace: async (client, file) => (await import('./device/key-file.ts')).checkKeyPlace(client, file),
}
