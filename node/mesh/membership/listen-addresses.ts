export const MESH_PORT = 18_789

/** The value of `network.listen` for a node that other machines connect to. Browsers on its own machine use the last one. */
export const serverListen = (port: number): string =>
  `/ip4/0.0.0.0/tcp/${port},/ip6/::/tcp/${port},/ip4/127.0.0.1/tcp/0/ws`

/** The value of `network.listen` for a node that only its own machine connects to. */
export const localListen = (port: number): string => `/ip4/127.0.0.1/tcp/${port},/ip4/127.0.0.1/tcp/0/ws`

export const SERVER_LISTEN = serverListen(MESH_PORT)
