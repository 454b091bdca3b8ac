// Opens a database, which migrates it, and kills this process after the given number of writes.
import { ClassicLevel } from 'classic-level'
import { MIGRATIONS } from '../../../node/app/start/migrations/table.ts'
import { openDatabase } from '../../../node/base/storage/database.ts'
import { registerMigrations, type StoreName } from '../../../node/base/storage/migrate.ts'

const [directory, store, most] = process.argv.slice(2)
const { batch } = ClassicLevel.prototype
let writes = 0
ClassicLevel.prototype.batch = async function (...args) {
  await batch.apply(this, args)
  if (++writes === Number(most)) process.kill(process.pid, 'SIGKILL')
}
registerMigrations(MIGRATIONS)
await (await openDatabase(directory, { migrations: store as StoreName, onFatal: () => undefined })).close()
