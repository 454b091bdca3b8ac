interface Epoch {
  readonly block: Uint8Array
}

const MAX_RECENT_EPOCHS = 64
const MAX_RECENT_BYTES = 8_388_608

/** Caches the newest epochs, because every peer that follows this node asks for them. */
export class RecentEpochs<T extends Epoch> {
  readonly #epochs = new Map<number, T>()
  /** The total size of the cached blocks. */
  #bytes = 0

  get(height: number): T | undefined {
    return this.#epochs.get(height)
  }

  put(height: number, epoch: T): void {
    this.#bytes += epoch.block.byteLength - (this.#epochs.get(height)?.block.byteLength ?? 0)
    this.#epochs.set(height, epoch)
    for (const [oldest, { block }] of this.#epochs) {
      if (this.#epochs.size <= MAX_RECENT_EPOCHS && this.#bytes <= MAX_RECENT_BYTES) break
      this.#epochs.delete(oldest)
      this.#bytes -= block.byteLength
    }
  }

  clear(): void {
    this.#epochs.clear()
    this.#bytes = 0
  }
}
