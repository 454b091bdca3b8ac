/** This folder holds what differs between Linux, macOS and Windows (docs/operate/systems.md). It imports no other part of the node. */
export const IS_WINDOWS = isPlatform('win32')
export const IS_MAC = isPlatform('darwin')
export const IS_LINUX = isPlatform('linux')

/** The light node in a browser loads this file too, and has no process. */
function isPlatform(name: NodeJS.Platform): boolean {
  return typeof process !== 'undefined' && process.platform === name
}

/** The address of a Unix socket holds 103 bytes on macOS, and 107 on Linux. */
export const MAX_SOCKET_BYTES = 103

/** macOS asks for this separately for a terminal and for a service, and sometimes refuses without asking. */
export const LOCAL_NETWORK =
  'macOS lets a program reach your other machines only with the permission Local Network. Allow node, and your terminal, under Privacy & Security > Local Network in the System Settings.'
