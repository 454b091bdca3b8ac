import type { Rescue } from '../../../base/host/rescue.ts'
import { holds } from './commands.ts'

export const rescue: Partial<Rescue> = {
  listHostedRoots: (tree) =>
    holds
      .keys(tree)
      .flatMap((key) => {
        const [tenant, subject, root] = key.split('/') as [string, string, string]
        return subject === root ? [{ tenant, root }] : []
      })
      .toArray(),
}
