/** The media type of a Content-Type header, in lower case and without parameters (RFC 9110 §8.3.1). */
export function mediaTypeOf(header: string | null | undefined): string | undefined {
  return header?.split(';')[0]?.trim().toLowerCase()
}

/** Tells whether an Accept or Accept-Encoding header names this value, and does not refuse it with `q=0`. */
export function isAccepted(header: string | undefined, value: string): boolean {
  return (header ?? '').split(',').some((one) => mediaTypeOf(one) === value && !/;\s*q=0(\.0*)?\s*(;|$)/i.test(one))
}
