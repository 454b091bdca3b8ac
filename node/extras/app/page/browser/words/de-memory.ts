/** The German texts of the Memory room. */
export const deMemory = {
  Memory: 'Gedächtnis',
  Memories: 'Erinnerungen',
  'A snapshot keeps T_sync and T_global of this moment. Its note stays in your cell.':
    'Ein Schnappschuss hält T_sync und T_global dieses Augenblicks fest. Seine Notiz bleibt in der eigenen Zelle.',
  'Search memories': 'Erinnerungen suchen',
  'It is saved, but not pinned: {0}': 'Er ist gespeichert, aber nicht gepinnt: {0}',
  Note: 'Notiz',
  Actions: 'Aktionen',
  'Take a snapshot': 'Schnappschuss aufnehmen',
  'There are no memories yet.': 'Es gibt noch keine Erinnerungen.',
  'No memory has these words.': 'Keine Erinnerung enthält diese Wörter.',
  'This node may list only its own memories.': 'Dieser Knoten darf nur seine eigenen Erinnerungen zeigen.',
  'No node that can be reached has its text.': 'Kein erreichbarer Knoten hat ihren Text.',
  Forget: 'Vergessen',
  'The mesh at an earlier time': 'Das Mesh zu einer früheren Zeit',
  'The memory of {0} will be forgotten for good.': 'Die Erinnerung von {0} wird endgültig vergessen.',
  'The memory is forgotten.': 'Die Erinnerung ist vergessen.',
  'An earlier release wrote its text into the journal, where it cannot be erased.':
    'Eine frühere Version hat ihren Text ins Journal geschrieben, wo er nicht gelöscht werden kann.',
  'Its note was shared, so other members may have a copy.':
    'Ihre Notiz wurde geteilt, daher können andere Mitglieder eine Kopie haben.',
  'These nodes are away, and erase it when they return: {0}.':
    'Diese Knoten sind nicht da und löschen sie, wenn sie zurückkehren: {0}.',
  'Backups that were made before keep it.': 'In früheren Sicherungen bleibt sie erhalten.',
} as const
