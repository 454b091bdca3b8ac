export function bundle(): Promise<void>
export function bundleVariant(
  start: string,
  options?: { name?: string; rewrite?: (text: string, path: string) => string },
): Promise<string>
