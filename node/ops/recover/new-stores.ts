// A store may be missing because its drive is late, so only a person can say that it is gone for good.
import type { Io } from '../../base/cli/io.ts'
import { atWorkplace } from '../../base/cli/workplace.ts'
import { loadSurvey } from '../../base/host/drives.ts'
import { findStoreFaults, giveUpStores, isImmovable, refuseStoreFaults } from '../../base/storage/own-stores.ts'
import { setAside } from '../../mesh/cell/index.ts'
import { refusal } from './plan.ts'

/** @returns where a store of another node, or a link that leads nowhere, is kept */
export function beginNewStores(io: Io, names: readonly string[]): Promise<(string | undefined)[]> {
  return atWorkplace(io, async ({ paths, env }) => {
    const survey = await loadSurvey(paths, env)
    const faults = findStoreFaults(survey).filter(({ name }) => names.includes(name))
    if (faults.length < names.length)
      throw refusal('a missing store has reappeared since the plan was made', 'run the command again')
    refuseStoreFaults(faults.filter(isImmovable))
    const kept: (string | undefined)[] = []
    for (const { path, state } of faults)
      if (state === 'foreign' || state === 'dangling') kept.push(await setAside(path))
    await giveUpStores(survey, names)
    return kept
  })
}
