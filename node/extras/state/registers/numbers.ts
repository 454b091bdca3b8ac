const NUMBER = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i

/** The exact number sign × 0.digits × 10^exponent. The digits neither begin nor end with a zero. */
export interface Decimal {
  sign: number
  digits: string
  exponent: bigint
}

/** Reads a number without rounding. White space around it is ignored, since a piped value ends with a line break. */
export function decimalOf(text: string): Decimal | undefined {
  const [, sign, whole, fraction = '', power = '0'] = NUMBER.exec(text.trim()) ?? []
  if (whole === undefined) return undefined
  const [, zeros = '', digits] = /^(0*)(\d*[1-9])?/.exec(whole + fraction)!
  if (digits === undefined) return { sign: 0, digits: '', exponent: 0n }
  return { sign: sign === '-' ? -1 : 1, digits, exponent: BigInt(power) + BigInt(whole.length - zeros.length) }
}

export function isLess(a: Decimal, b: Decimal): boolean {
  if (a.sign !== b.sign) return a.sign < b.sign
  const [low, high] = a.sign < 0 ? [b, a] : [a, b]
  return low.exponent === high.exponent ? low.digits < high.digits : low.exponent < high.exponent
}
