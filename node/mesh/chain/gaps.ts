/** Heights that a recovery has skipped on this node: all that are above `after` and below `height`. */
interface Gap {
  readonly after: number
  readonly height: number
}

/** The heights of a chain that hold no epoch. */
export class Gaps {
  /** in ascending order */
  readonly #gaps: readonly Gap[]

  constructor(gaps: readonly Gap[] = []) {
    this.#gaps = gaps
  }

  with(gap: Gap): Gaps {
    return new Gaps([...this.#gaps, gap])
  }

  /** @returns the height itself, or the first one after the gap that it is in */
  atOrAfter(height: number): number {
    return this.#around(height)?.height ?? height
  }

  /** @returns the height itself, or the last one before the gap that it is in */
  atOrBefore(height: number): number {
    return this.#around(height)?.after ?? height
  }

  /** @returns the height that lies this many epochs before another one; it may be below 1 */
  back(height: number, epochs: number): number {
    let found = height - epochs
    for (const gap of this.#gaps.toReversed()) {
      if (gap.height <= height && found < gap.height) found -= gap.height - gap.after - 1
    }
    return found
  }

  #around(height: number): Gap | undefined {
    return this.#gaps.find((gap) => gap.after < height && height < gap.height)
  }
}
