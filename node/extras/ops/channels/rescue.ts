import { kairos } from '../../../../protocols/shared/advice.ts'
import { printable } from '../../../base/cli/text.ts'
import type { Rescue } from '../../../base/host/rescue.ts'
import { channelMap } from './commands.ts'

export const rescue: Partial<Rescue> = {
  noteLostSecrets(tree) {
    const names = [...channelMap.keys(tree)]
    if (names.length === 0) return []
    return [
      `These channels get no alerts or messages until you add them again with ${kairos('channel add')}: ` +
        `${printable(names.join(', '))}.`,
    ]
  },
}
