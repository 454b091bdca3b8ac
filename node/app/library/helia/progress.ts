export interface Progress {
  onProgress?: ((event: never) => void) | undefined
}

/** Sends one of Helia's progress events. */
export function report({ onProgress }: Progress, type: string, detail?: unknown): void {
  onProgress?.(new CustomEvent(type, { detail }) as never)
}
