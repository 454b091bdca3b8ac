// What a process knows about how it was started. The installed program passes this on to every later release.

export const LAUNCH_VARIABLE = 'KAIROS_LAUNCHED'

export interface Launched {
  /** The path of the installed program. */
  installed: string
  /** Absent if the installed program itself runs. */
  release?: { cid: string; version: string } | undefined
  /** The launcher is this process's parent. */
  hasLauncher: boolean
}

/** `up`: the node has started. `ready`: it is ready and caught up now. `kept`: its trial is over. */
export type LauncherMessage = 'up' | 'ready' | 'kept'

/** A node that ends with this code asks its launcher to start the program that `launch.json` names now. */
export const RESTART_CODE = 75

export const thisProcess: { launched: Launched | undefined; wantsRestart: boolean } = {
  launched: undefined,
  wantsRestart: false,
}

export function tellLauncher(message: LauncherMessage): void {
  // If the launcher has gone, this process is about to end as well.
  if (thisProcess.launched?.hasLauncher === true)
    process.send?.({ update: message }, undefined, undefined, () => undefined)
}
