/** Loads the libraries that speak to routers, which most nodes never need. */
export const loadPortMapping = (): Promise<typeof import('./port-mapping.ts')> => import('./port-mapping.ts')
