import { kairos } from '../../../protocols/shared/advice.ts'
import {
  denied,
  EXIT,
  failed,
  invalid,
  io,
  late,
  refused,
  unhealthy,
  unreachable,
  type ErrorTable,
} from './error-kinds.ts'

/** The errors that any part of the program may raise. */
export const CORE_ERRORS: ErrorTable = {
  // The program, its command line and its API.
  E_INTERNAL: failed('A bug in kairos, or an error without a code.'),
  E_INVARIANT: failed('The node refused to break a rule of consensus or storage. This is a bug, or faulty hardware.'),
  E_IO: io('A file, directory or stream could not be read or written.'),
  E_USAGE: { exit: EXIT.usage, status: 400, meaning: 'The command line is invalid.' },
  E_INTERRUPTED: { exit: EXIT.interrupted, status: 503, meaning: 'The command was interrupted with Ctrl-C.' },
  E_TIMEOUT: late('The operation timed out.'),
  E_ABORTED: failed('The operation was cancelled, usually because its caller disconnected.', 503),
  E_STOPPING: unhealthy('The node is stopping, or a part of it is not running.'),
  E_NODE_NOT_RUNNING: unreachable('No node runs on this path.', 503),
  E_NODE_UNREACHABLE: unreachable('The address of the API does not answer.', 503),
  E_NODE_VERSION: failed('The version of Node is too old to run a node.'),
  E_EXISTS: refused('The output path already exists.'),
  E_INVALID_INPUT: invalid('A value is out of range or conflicts with another value.'),
  E_PATH_KIND: invalid('A path is neither a file nor a directory, or it is a directory and -r was not given.'),
  E_NOT_A_NODE: invalid('The server at this address is not a Kairos API.'),

  // HTTP API.
  E_API_EXPOSED: invalid('The API would listen to other machines without TLS.'),
  E_PORT_TAKEN: failed('Another program listens on a port of this node.'),
  E_LISTEN: failed('The node cannot listen on a configured address.'),
  E_UNAUTHORIZED: denied('The request has no token, or a token that this node does not accept.', 401),
  E_FORBIDDEN: denied('The capability token does not allow the call, or the policy of the cell forbids it.'),
  E_READ_ONLY: denied('A read-only page tried to change something.'),
  E_TOKEN_NEEDED: denied(
    'The address is not that of the node on this path, so that node’s token is not sent to it.',
    401,
  ),
  E_HOST_REFUSED: denied('The Host header is not an allowed name of this API (protection against DNS rebinding).'),
  E_ORIGIN_REFUSED: denied('A page of another site sent the request (CSRF).'),
  E_NOT_IN_ROLE: refused('This node’s role does not support the operation.', 409),
  E_NO_ROUTE: refused('The API has nothing at this path.', 404),
  E_METHOD: refused('The path does not accept this HTTP method.', 405),
  E_CONTENT_TYPE: invalid('The route does not accept this content type.', 415),
  E_BODY_TOO_LARGE: invalid('The body exceeds the route’s size limit.', 413),
  E_JSON: invalid('The body is not valid JSON.'),
  E_PARAMETER: invalid('A parameter is missing, unknown, or has a wrong value.'),
  E_TAR: invalid('The archive is damaged, has a path that escapes it, or contains neither files nor directories.'),
  E_CLIENT_GONE: failed('The client disconnected before the response was complete.', 503),

  // Configuration, files, database.
  E_CONFIG_INVALID: invalid('A value in the configuration is not allowed.'),
  E_CONFIG_UNKNOWN_KEY: invalid('The configuration has no such key; the message suggests the closest one.'),
  E_CONFIG_IDLE: refused('The key is accepted in a file but has no effect, so it was not set.'),
  E_LOG_LEVEL: invalid('There is no such log level.'),
  E_MODE_TOO_WIDE: denied('Other users can read a key, a token or the node’s directory.'),
  E_LOCKED: refused('Another node is running on this path; the message gives its pid.'),
  E_SERVICE: failed('The service manager has refused the service, or its node did not start or stop.'),
  E_KEY_EXISTS: refused('A key already exists; it is never overwritten.'),
  E_KEY_MISSING: refused(`There is no node key; ${kairos('init')} makes one.`, 404),
  E_KEY_SEALED: refused(
    'The sealed node key cannot be opened, because the passphrase is wrong, or the TPM or a measurement has changed.',
  ),
  E_KEY_ROLLBACK: refused('The directory of a sealed node was replaced with an older copy.'),
  E_TPM_UNAVAILABLE: unreachable('The TPM or tpm2-tools cannot be used.'),
  E_TPM_REFUSED: refused('The TPM has refused a command.'),
  E_KEY_INVALID: invalid('The key file does not contain an ed25519 key.'),
  E_DATA_VERSION: refused('The data were written by a newer release.'),
  E_DISK_FULL: io('No space is left on the disk.', 507),
  E_STORAGE_UNWRITABLE: io('A path cannot be written, or a store is missing from its directory.'),
  E_STORAGE_IO: io('The disk reports an error.'),
  E_STORAGE_SYNC: io('An fsync failed, so the node writes nothing more to this disk.'),
  E_STORAGE_CORRUPT: io('Stored data do not match their checksum.'),
  E_STORAGE_CLOSED: io('The database is closed, because the node is stopping or its disk has failed.', 503),

  // The local mesh.
  E_LOCAL_MESH: failed('A node of the local mesh did not start or has died.'),
}
