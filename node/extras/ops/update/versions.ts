/** A semantic version without build metadata, such as `1.2.0` or `1.2.0-rc.1`. */
export const VERSION = /^\d{1,9}\.\d{1,9}\.\d{1,9}(-[\dA-Za-z.-]{1,32})?$/

/** Whether `a` comes before `b` in the order of semantic versions. */
export function isOlder(a: string, b: string): boolean {
  const [one, other] = [partsOf(a), partsOf(b)]
  const order = compare(one.numbers, other.numbers)
  if (order !== 0) return order < 0
  // A pre-release comes before its release.
  if (one.pre === undefined || other.pre === undefined) return one.pre !== undefined
  return compare(one.pre, other.pre) < 0
}

function partsOf(version: string): { numbers: string[]; pre: string[] | undefined } {
  const [, numbers = '', pre] = /^([^-+]*)(?:-([^+]*))?/.exec(version)!
  return { numbers: numbers.split('.'), pre: pre?.split('.') }
}

function compare(a: string[], b: string[]): number {
  const at = a.findIndex((part, index) => part !== b[index])
  const [one, other] = [a[at], b[at]]
  if (one === undefined || other === undefined) return a.length - b.length
  const [isNumber, isOtherNumber] = [/^\d+$/.test(one), /^\d+$/.test(other)]
  if (isNumber && isOtherNumber) return Number(one) - Number(other)
  return isNumber || (!isOtherNumber && one < other) ? -1 : 1
}
