// A release is on trial from its first start until the cell confirms it (docs/extras/updates.md). The program that it has
// replaced may have to run again, so the release must write nothing that this program cannot read.

/** The newest version of each format that a program reads, by the format's name. */
export type Formats = Readonly<Record<string, number>>

const own: Record<string, number> = {}
let trial: { earlier: Formats; migrations: (() => Promise<void>)[] } | undefined

/** Tells the next release, through `ownFormats`, up to which version this program reads a format. */
export function declareFormat(name: string, version: number): void {
  own[name] = version
}

export function ownFormats(): Formats {
  return { ...own }
}

/**
 * Returns `version`, or during a trial the newest version that the replaced program reads, if that is lower.
 *
 * @param usual - the format that counts if the replaced program has not declared this one
 */
export function writableVersion(name: string, version: number, usual = name): number {
  return Math.min(version, trial?.earlier[name] ?? trial?.earlier[usual] ?? version)
}

/** Runs a migration now, or during a trial when the cell has confirmed the release. Call it at every start. */
export async function afterTrial(migrate: () => Promise<void>): Promise<void> {
  if (trial === undefined) await migrate()
  else trial.migrations.push(migrate)
}

export function isOnTrial(): boolean {
  return trial !== undefined
}

/** @param earlier - the formats of the replaced program */
export function beginTrial(earlier: Formats): void {
  trial = { earlier, migrations: [] }
}

/** Call it only when the node can no longer go back to the replaced program. */
export async function endTrial(): Promise<void> {
  const migrations = trial?.migrations ?? []
  trial = undefined
  for (const migrate of migrations) await migrate()
}
