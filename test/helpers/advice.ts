import type { Finding } from '../../node/base/host/findings.ts'
import type { Command } from '../../protocols/shared/advice.ts'

/** @returns the finding of this check, if `doctor` gives a remedy with it */
export async function findAdvice(
  kairos: (...args: string[]) => Promise<{ stdout: string }>,
  check: string,
): Promise<Finding | undefined> {
  const { findings } = JSON.parse((await kairos('doctor', '--json')).stdout) as { findings: Finding[] }
  return findings.find((one) => one.check === check && one.remedy !== undefined)
}

/** @param values - for the words in capitals */
export function toWords({ verb, args }: Command, values: Record<string, string> = {}): string[] {
  return [...verb.split(' '), ...args.map((word) => values[word] ?? word)]
}
