let isOwn = false

/** The command `kairos` calls this. A program that embeds a node does not, so its garbage collector is left alone. */
export function ownProcess(): void {
  isOwn = true
}

export function isOwnProcess(): boolean {
  return isOwn
}
