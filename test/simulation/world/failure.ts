/** A promise that the product has broken. */
export class Failure extends Error {
  /** It names no node, so two failures with the same `check` are alike. */
  readonly check: string

  constructor(check: string, detail: string) {
    super(detail)
    this.check = check
  }
}
