/**
 * The journal leaves the device, so no call has a subject. Routes that name a directory on the node's machine, or change
 * who can read a folder, have no action: only the node's owner may call them.
 */
import { z } from 'zod'
import { BYTES_TYPE, defineRoute, TAR_TYPE } from '../../../../base/http/route.ts'
import { nothing } from '../../../../base/http/shapes.ts'
import { directStatus } from './direct-routes.ts'
import { seen } from './file-routes.ts'
import { retention } from './history-routes.ts'
import { only } from './selection-routes.ts'
import { FOR_OWNERS } from '../../../../base/http/peer-route.ts'

export { listFolderChanges } from './change-routes.ts'
export { setFolderDirectSync } from './direct-routes.ts'
export { addFolderFile, removeFolderFile } from './file-routes.ts'
export { keepFolder, pruneFolder } from './history-routes.ts'
export { addFolderKey, listFolderKeys, revokeFolderKey } from './key-routes.ts'
export { addFolderLink, listFolderLinks, revokeFolderLink } from './link-routes.ts'
export { selectInFolder } from './selection-routes.ts'

const name = z.string().min(1).max(64).describe('The name or id of the folder')
const directory = z.string().min(1).max(4096).describe('A directory on the machine of the node')
const cells = z.array(z.string().min(1).max(64)).max(8)
const role = z.enum(['owner', 'writer', 'reader'])
const at = z.string().max(128).optional().describe('An age such as 3d, a date, or a version; the default is the newest')
const skipped = z.array(z.object({ path: z.string(), reason: z.string() }))
const named = z.object({ name: z.string(), id: z.string() })
const byName = { resources: (params: { name: string }) => [params.name] }

const folder = named
  .extend({
    cell: z.string().describe('The home cell'),
    directory: z.string(),
    role: role.optional().describe('The role of this device; absent until it has read a version'),
    state: z.enum(['syncing', 'in sync', 'incomplete', 'paused', 'failed']),
    reason: z.string().nullable(),
    causes: z
      .array(z.string())
      .optional()
      .describe(
        'Why it has stopped or skips files: paused-by-hand, mass-change, home-unreachable, home-left, marker-missing, disk-full, disk-denied, reader-only or awaits-device',
      ),
    waitingFor: z
      .array(z.string())
      .optional()
      .describe('The nodes of the home cell that are away, if that is why it has failed'),
    levelWith: z
      .array(z.string())
      .optional()
      .describe('While the home cell is away, the writers that have the same files, except for the changes that wait'),
    waitingChanges: z
      .number()
      .optional()
      .describe('The changes of this device and of those writers that can pass only through the home cell'),
    version: z.string().nullable(),
    files: z.number(),
    bytes: z.number(),
    pending: z.object({
      files: z.number(),
      bytes: z.number(),
      bytesPerSecond: z.number().optional().describe('The rate of the last 20 seconds'),
      secondsLeft: z.number().optional(),
      delayed: z.number().optional().describe('How many of the files wait because they keep changing'),
    }),
    conflictCopies: z.number(),
    only: z.array(z.string()).optional().describe('The paths that this device holds; absent if it holds everything'),
  })
  .meta({ id: 'Folder' })
const member = z.object({ peerId: z.string(), name: z.string().nullable(), role })
const copy = z.object({ host: z.string(), state: z.string(), message: z.string(), version: z.string().nullable() })
const device = z.object({
  peerId: z.string(),
  name: z.string().nullable(),
  progress: z
    .object({
      state: z.enum(['syncing', 'in sync', 'incomplete', 'paused', 'failed', 'left']),
      version: z.string().describe('The last version that it has merged'),
      versionsBehind: z.number().nullable().describe('Null if its version does not precede that of this device'),
      skipped: z.number(),
      isPartial: z.boolean().describe('It holds only some paths'),
      at: z.string().describe('When the home cell received this report'),
      ageSeconds: z.number(),
    })
    .nullable(),
})
const status = folder
  .extend({
    conflicts: z.array(z.string()),
    skipped: z.array(
      skipped.element.extend({
        awaits: z.array(z.string()).optional().describe('The devices for which a handed file waits'),
      }),
    ),
    delayed: z.array(z.string()).optional().describe('The files that keep changing, and are therefore sent later'),
    symlinks: z.boolean().optional().describe('Present if symbolic links are synced'),
    devices: z.array(device).optional().describe('The other devices; absent if the home cell did not report them'),
    direct: directStatus.optional().describe('The exchange with the other writers; absent if there are none'),
    trash: z.object({
      files: z.number(),
      bytes: z.number(),
      unstored: z.number().describe('Files that no stored version has'),
    }),
    history: retention
      .extend({
        bytes: z.number().nullable().describe('What a node of the home cell stores only for earlier versions'),
      })
      .optional()
      .describe('Absent if the home cell did not report it'),
    members: z.array(member),
    warnings: z.array(z.string()).optional(),
    copies: z
      .object({ holders: z.number().describe('Nodes of the home cell that hold everything'), hosts: z.array(copy) })
      .nullable()
      .describe('Null if the home cell did not answer'),
  })
  .meta({ id: 'FolderStatus' })
const stale = z
  .literal(true)
  .exactOptional()
  .describe('Present if the home cell did not answer, so that only this node’s store was read')
const extracted = named
  .extend({
    version: z.string(),
    at: z.string(),
    directory: z.string(),
    files: z.number(),
    bytes: z.number(),
    skipped,
    renamed: z.array(z.string()).optional().describe('The new paths of the files whose own names were taken'),
    only: z.array(z.string()).optional().describe('The paths that this device holds, if nothing else was written'),
    stale,
  })
  .meta({ id: 'ExtractedFolder' })

export type FolderRow = z.output<typeof folder>
export type FolderStatus = z.output<typeof status>
export type Extracted = z.output<typeof extracted>

export const listFolders = defineRoute({
  method: 'GET',
  path: '/api/v1/folders',
  policy: 'read',
  action: 'folder.read',
  resources: () => [],
  peers: FOR_OWNERS,
  summary: 'The folders that this device syncs.',
  params: nothing,
  answers: { document: z.object({ folders: z.array(folder) }) },
})

export const showFolder = defineRoute({
  method: 'GET',
  path: '/api/v1/folders/{name}',
  policy: 'read',
  action: 'folder.read',
  ...byName,
  peers: FOR_OWNERS,
  summary: 'Scans a folder, and reports its state, conflicts, skipped files, nodes and copies.',
  params: z.strictObject({
    name,
    wait: z.boolean().optional().describe('Wait until the current changes are synced'),
    verify: z.boolean().optional().describe('Read every file again, whatever its time stamp says, and wait'),
  }),
  answers: { document: status },
})

export const folderHistory = defineRoute({
  method: 'GET',
  path: '/api/v1/folders/{name}/versions',
  policy: 'read',
  action: 'folder.read',
  ...byName,
  summary: 'The versions of a folder that can be restored, newest first, and at most 1000.',
  params: z.strictObject({ name, at: at.describe('List the versions up to this age or date, such as 3d') }),
  answers: { document: named.extend({ versions: z.array(z.object({ version: z.string(), at: z.string() })), stale }) },
})

const inFolder = z.string().max(4096).describe('A path in the folder')
const entry = z.object({
  name: z.string(),
  type: z.enum(['file', 'directory']),
  size: z.number().describe('Bytes; for a directory, those of all files below it'),
  modified: z.string().nullable(),
})
const listing = entry
  .extend({
    location: z.string().describe('The absolute path on the machine of the node'),
    stamp: z.string().optional().describe('It differs after each change of a file'),
    entries: z.array(entry).describe('The first 10,000 entries of a directory'),
    total: z.number(),
  })
  .meta({ id: 'FolderListing' })
export type FolderEntry = z.output<typeof entry>
export type FolderListing = z.output<typeof listing>

export const listFolderFiles = defineRoute({
  method: 'GET',
  path: '/api/v1/folders/{name}/files',
  policy: 'read',
  action: 'folder.read',
  ...byName,
  summary: 'Describes a file or a directory of a folder on this device, and lists what the directory holds.',
  params: z.strictObject({ name, path: inFolder.default('') }),
  answers: { document: listing },
})

export const readFolderFiles = defineRoute({
  method: 'GET',
  path: '/api/v1/folders/{name}/content',
  policy: 'admin',
  isUnnoted: true,
  summary: 'Returns a file of a folder on this device, or a directory as a tar archive. A file supports Range.',
  params: z.strictObject({
    name,
    path: inFolder.default(''),
    at: at.describe('Read the file as it was at this age, date or version'),
  }),
  answers: {
    bytes: [BYTES_TYPE, TAR_TYPE, 'text/plain; charset=utf-8', 'application/pdf', 'image/*', 'audio/*', 'video/*'],
  },
})

const keep = z.enum(['original', 'copy', 'both'])
export type Settlement = z.output<typeof keep>

export const settleConflict = defineRoute({
  method: 'POST',
  path: '/api/v1/folders/{name}/settle',
  policy: 'admin',
  subject: [],
  summary: 'Deletes a conflict copy, puts it in the place of the original, or gives it an ordinary name.',
  params: z.strictObject({
    name,
    path: inFolder.min(1).describe('The path of the conflict copy in the folder'),
    keep: keep.describe('Which file to keep'),
    seen,
  }),
  answers: {
    document: z.object({ copy: z.string().nullable().describe('The new path of the copy; null if deleted') }),
  },
})

const trashed = z
  .object({
    id: z.string(),
    path: z.string(),
    size: z.number(),
    at: z.string().describe('When it was replaced or deleted'),
    stored: z.boolean().describe('Whether its content was found in a stored version, and could be read there'),
    reason: z.string().optional().describe('Why it does not count as stored'),
    superseded: z.boolean().optional().describe('An edit on another device replaced it before any version had it'),
    litter: z.boolean().optional().describe('It is a file such as .DS_Store, which is never stored'),
  })
  .meta({ id: 'TrashedFile' })
export type TrashedFile = z.output<typeof trashed>
const inTrash = z.string().min(1).max(4096)

export const listFolderTrash = defineRoute({
  method: 'GET',
  path: '/api/v1/folders/{name}/trash',
  policy: 'read',
  action: 'folder.read',
  ...byName,
  summary: 'The files that sync has replaced or deleted on this device, newest first.',
  params: z.strictObject({ name }),
  answers: { document: z.object({ files: z.array(trashed) }) },
})

export const restoreFolderTrash = defineRoute({
  method: 'POST',
  path: '/api/v1/folders/{name}/trash/restore',
  policy: 'admin',
  subject: [],
  summary: 'Moves files from the trash back into the folder. It replaces no file.',
  params: z.strictObject({
    name,
    file: inTrash
      .optional()
      .describe('An id, a file or a directory; the default is every file that no stored version has'),
  }),
  answers: { document: z.object({ restored: z.array(z.string()).describe('The new paths'), skipped }) },
})

export const emptyFolderTrash = defineRoute({
  method: 'DELETE',
  path: '/api/v1/folders/{name}/trash',
  policy: 'admin',
  subject: [],
  summary: 'Deletes files in the trash for good.',
  params: z.strictObject({
    name,
    file: inTrash.optional().describe('An id, a file or a directory; the default is everything'),
    stored: z.boolean().optional().describe('Delete only what can be read from a stored version now'),
  }),
  answers: { document: z.object({ files: z.number(), bytes: z.number(), kept: skipped.optional() }) },
})

export const listFolderOffers = defineRoute({
  method: 'GET',
  path: '/api/v1/folder-offers',
  policy: 'admin',
  isUnnoted: true,
  summary: 'The folders that are shared with this node, and that it does not sync yet.',
  params: z.strictObject({ everywhere: z.boolean().optional().describe('Also ask the cells of other operators') }),
  answers: {
    document: z.object({
      offers: z.array(named.extend({ cell: z.string() })),
      silent: z.array(z.string()).describe('The cells that did not answer'),
    }),
  },
})

export const addFolder = defineRoute({
  method: 'POST',
  path: '/api/v1/folders',
  policy: 'admin',
  subject: [],
  summary: 'Makes a directory a new folder, and returns its recovery key, which is stored nowhere.',
  params: z.strictObject({
    directory,
    name: name.optional().describe("The folder's name; the default is the directory's, in lower case"),
    with: cells.optional().describe('The cells that keep an encrypted copy'),
  }),
  answers: {
    document: named.extend({ directory: z.string(), recoveryKey: z.string(), warnings: z.array(z.string()) }),
  },
})

export const joinFolder = defineRoute({
  method: 'POST',
  path: '/api/v1/folders/{name}/join',
  policy: 'admin',
  subject: [],
  summary: 'Syncs a directory with a folder that is shared with this node.',
  params: z.strictObject({
    name,
    directory,
    cell: z.string().max(64).optional().describe("The folder's home cell; the default is this node's, then any other"),
    only: only.optional().describe('Hold only these files and directories of the folder'),
  }),
  answers: { document: folder },
})

const switchRoute = (verb: string, summary: string) =>
  defineRoute({
    method: 'POST',
    path: `/api/v1/folders/{name}/${verb}`,
    policy: 'admin',
    action: 'folder.write',
    ...byName,
    subject: [],
    summary,
    params: z.strictObject({ name }),
    answers: { document: folder },
  })
export const pauseFolder = switchRoute('pause', 'Stops syncing a folder on this device until it is resumed.')
export const resumeFolder = switchRoute(
  'resume',
  'Syncs a paused folder again, and accepts the changes that paused it.',
)

export const removeFolder = defineRoute({
  method: 'DELETE',
  path: '/api/v1/folders/{name}',
  policy: 'admin',
  subject: [],
  summary: 'Stops syncing a folder on this device. Its files stay.',
  params: z.strictObject({
    name,
    everywhere: z.boolean().optional().describe('Also remove its versions from the home cell and from its hosts'),
  }),
  answers: { document: named.extend({ everywhere: z.boolean() }) },
})

const node = z.string().min(1).max(128).describe('The name or peer id of a node')
const members = named
  .extend({ members: z.array(member), warnings: z.array(z.string()).optional() })
  .meta({ id: 'FolderMembers' })

export const shareFolder = defineRoute({
  method: 'PUT',
  path: '/api/v1/folders/{name}/nodes/{node}',
  policy: 'admin',
  subject: [],
  summary: "Seals the folder's key to a node, and gives it a role.",
  params: z.strictObject({
    name,
    node,
    as: role.default('writer').describe('The role of the node'),
    dryRun: z.boolean().optional().describe('Only show which node is meant'),
  }),
  answers: { document: members.extend({ peerId: z.string(), dryRun: z.boolean() }) },
})

export const unshareFolder = defineRoute({
  method: 'DELETE',
  path: '/api/v1/folders/{name}/nodes/{node}',
  policy: 'admin',
  subject: [],
  summary: 'Removes a node and the recovery keys that it issued from a folder, and makes a new key for later changes.',
  params: z.strictObject({ name, node }),
  answers: { document: members },
})

export const setFolderSymlinks = defineRoute({
  method: 'PUT',
  path: '/api/v1/folders/{name}/symlinks',
  policy: 'admin',
  subject: [],
  summary: 'Turns the sync of symbolic links on or off for all devices of a folder.',
  params: z.strictObject({ name, state: z.enum(['on', 'off']).describe('Whether symbolic links are synced') }),
  answers: { document: named.extend({ symlinks: z.boolean() }) },
})

export const hostFolder = defineRoute({
  method: 'PUT',
  path: '/api/v1/folders/{name}/hosts',
  policy: 'admin',
  subject: [],
  summary: 'Replaces the cells that keep an encrypted copy of a folder.',
  params: z.strictObject({ name, with: cells.describe('All cells that are to keep a copy') }),
  answers: { document: named.extend({ hosts: z.array(z.string()) }) },
})

export const moveFolder = defineRoute({
  method: 'POST',
  path: '/api/v1/folders/{name}/move',
  policy: 'admin',
  subject: [],
  summary: 'Makes the cell of this node the home of a folder whose home cell has left the mesh.',
  params: z.strictObject({
    name,
    force: z.boolean().optional().describe('Move it although an operator does not answer, or files cannot be fetched'),
  }),
  answers: {
    document: named.extend({ cell: z.string().describe('The new home cell'), warnings: z.array(z.string()) }),
  },
})

export const restoreFolder = defineRoute({
  method: 'POST',
  path: '/api/v1/folders/{name}/restore',
  policy: 'admin',
  subject: [],
  summary: 'Writes the files of a version to a directory. It replaces no file.',
  params: z.strictObject({
    name,
    subpath: z.string().max(4096).optional().describe('A file or directory in the folder; the default is everything'),
    at,
    to: directory.optional().describe('Where to write; the default is the folder itself'),
    beside: z.boolean().optional().describe('Add "(restored)" to the name of a file whose own name is taken'),
  }),
  answers: { document: extracted },
})

const recovered = extracted.extend({
  host: z.string(),
  warnings: z.array(z.string()),
  isComplete: z.boolean().optional().describe('False if a file was skipped, or the hosts lack a part of the folder'),
  missing: skipped.optional().describe('The files of a newer version that the hosts had no room for'),
})
export type Recovered = z.output<typeof recovered>

export const recoverFolder = defineRoute({
  method: 'POST',
  path: '/api/v1/folder-recovery',
  policy: 'admin',
  subject: [],
  summary: 'Finds a folder at its hosts by its recovery key, and writes its files to a directory.',
  params: z.strictObject({ directory, key: z.string().max(4096).describe('The recovery key'), at }),
  answers: { document: recovered },
})
