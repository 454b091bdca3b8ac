export function bundle(): Promise<void>
export function bundleVariant(start: string): Promise<string>
