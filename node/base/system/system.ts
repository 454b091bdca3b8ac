/** This folder holds what differs between Linux, macOS and Windows (docs/operate/systems.md). It imports no other part of the node. */
export const IS_WINDOWS = process.platform === 'win32'
export const IS_MAC = process.platform === 'darwin'
export const IS_LINUX = process.platform === 'linux'

/** The address of a Unix socket holds 103 bytes on macOS, and 107 on Linux. */
export const MAX_SOCKET_BYTES = 103
