/** This folder holds what differs between Linux, macOS and Windows (docs/operate/systems.md). It imports no other part of the node. */
export const IS_WINDOWS = process.platform === 'win32'
export const IS_MAC = process.platform === 'darwin'
export const IS_LINUX = process.platform === 'linux'

/** The address of a Unix socket holds 103 bytes on macOS, and 107 on Linux. */
export const MAX_SOCKET_BYTES = 103

/** macOS asks for this separately for a terminal and for a service, and sometimes refuses without asking. */
export const LOCAL_NETWORK =
  'macOS lets a program reach your other machines only with the permission Local Network. Allow node, and your terminal, under Privacy & Security > Local Network in the System Settings.'
