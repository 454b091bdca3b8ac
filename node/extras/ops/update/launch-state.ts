import { z } from 'zod'
import { readJson, writeJson } from './json-file.ts'
import { updatePath } from './places.ts'

const release = z.looseObject({ cid: z.string().regex(/^[a-z\d]{1,100}$/), version: z.string() })

const trial = release.extend({
  rollout: z.number(),
  readyWithinS: z.number(),
  starts: z.number(),
  /** The formats of the program to which the node would go back. */
  formats: z.record(z.string(), z.number()),
  /** The release is a system image, which the boot loader chooses. */
  isImage: z.boolean(),
})

/** The installed program reads this file for all later releases, so they may add fields but never change one. */
const launchState = z.looseObject({
  /** The release that the cell has confirmed. Without it, the installed program runs. */
  current: release.optional(),
  trial: trial.optional(),
  /** The last image that was given up. It is on trial again if the machine starts it after all. */
  abandoned: trial.optional(),
  /** A trial that has failed, until the cell knows of it. */
  failed: z.looseObject({ rollout: z.number(), reason: z.string() }).optional(),
})

export type LaunchState = z.output<typeof launchState>
export type Trial = NonNullable<LaunchState['trial']>

export async function readLaunchState(root: string): Promise<LaunchState> {
  return (await readJson(updatePath(root, 'launch.json'), launchState)) ?? {}
}

/** Only the running node calls this, or the launcher while no node runs. */
export async function changeLaunchState(root: string, changes: LaunchState): Promise<LaunchState> {
  const state = { ...(await readLaunchState(root)), ...changes }
  await writeJson(updatePath(root, 'launch.json'), state)
  return state
}

export function failTrial(root: string, given: Trial, reason: string): Promise<LaunchState> {
  const abandoned = given.isImage ? given : undefined
  return changeLaunchState(root, { trial: undefined, abandoned, failed: { rollout: given.rollout, reason } })
}

export function releasePath(root: string, cid: string, ...names: string[]): string {
  return updatePath(root, 'releases', cid, ...names)
}

/** The file that starts a release's program. */
export const PROGRAM_BIN = 'node/bin.js'
