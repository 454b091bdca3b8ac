import type { Rescue } from '../../../base/host/rescue.ts'
import { fetchers } from './commands.ts'

export const rescue: Partial<Rescue> = {
  mayHaveForeignBlocks: (tree) => fetchers.use(tree).keys > 0,
}
