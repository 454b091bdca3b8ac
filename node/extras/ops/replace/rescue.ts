import type { Rescue } from '../../../base/host/rescue.ts'
import { cancelReplacement } from './routes.ts'

export const rescue: Partial<Rescue> = {
  async cancelReplacement(client, peer) {
    await client.ask(cancelReplacement, { peer })
  },
}
