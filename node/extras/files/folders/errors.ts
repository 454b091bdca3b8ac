import { denied, invalid, refused, type ErrorTable } from '../../../base/host/error-kinds.ts'

export const ERRORS: ErrorTable = {
  E_FOLDER_INVALID: invalid('A version of a folder is malformed, altered or badly signed.'),
  E_FOLDER_DENIED: denied("The folder's access list does not allow this node to do that."),
  E_FOLDER_KEY: denied('The key is malformed, or does not open the folder.'),
  E_FOLDER_PATH: invalid('The directory cannot be used for this folder.'),
  E_FOLDER_UNKNOWN: invalid('There is no such folder, version or path.', 404),
  E_FOLDER_EXISTS: refused('A folder with this name exists already.'),
  E_FOLDER_UNSYNCED: refused('A change on this device is not in the newest version of the folder yet.'),
  E_FOLDER_CHANGED: refused('The file has changed since it was shown.'),
  E_FOLDER_IGNORED: refused('The ignore rules of the folder exclude the file.'),
  E_FOLDER_LAST_OWNER: refused('The node cannot leave its cell, because a folder has no other owner.'),
  E_FOLDER_HOME: refused('The folder cannot be moved to this cell.'),
  E_FOLDER_INCOMPLETE: refused('A move of the folder might leave files behind.'),
  E_FOLDER_LIMIT: refused('The folder would exceed one of its limits.'),
}
