/** The German texts of the room of programs. */
export const dePrograms = {
  Jobs: 'Aufträge',
  'A job runs a program once, in a sandbox on a node of the cell.':
    'Ein Auftrag führt ein Programm einmal aus, in einer Sandbox auf einem Knoten der Zelle.',
  waiting: 'wartet',
  assigned: 'zugeteilt',
  done: 'fertig',
  failed: 'gescheitert',
  cancelled: 'abgebrochen',
  disputed: 'umstritten',
  Since: 'Seit',
  Output: 'Ausgabe',
  Programs: 'Programme',
  Functions: 'Funktionen',
  'A function is a script that answers web requests on every full node of the cell.':
    'Eine Funktion ist ein Skript, das auf jedem vollen Knoten der Zelle Web-Anfragen beantwortet.',
  Rights: 'Rechte',
  Agents: 'Agenten',
  Collectives: 'Kollektive',
  'An agent is a script that keeps its state and reacts to messages, events and timers.':
    'Ein Agent ist ein Skript, das seinen Zustand behält und auf Nachrichten, Ereignisse und Timer reagiert.',
  'A collective is a group of agents that are asked together.':
    'Ein Kollektiv ist eine Gruppe von Agenten, die gemeinsam gefragt werden.',
  awake: 'wach',
  asleep: 'schläft',
  paused: 'pausiert',
  failing: 'gestört',
  Steps: 'Schritte',
  'Waiting messages': 'Wartende Nachrichten',
  'Failed messages': 'Gescheiterte Nachrichten',
  'Failed message': 'Gescheiterte Nachricht',
  Methods: 'Methoden',
  'Try the failed messages again': 'Gescheiterte Nachrichten erneut versuchen',
  'Move to another node': 'Auf einen anderen Knoten verlegen',
  'It has no rights outside its own state.': 'Er hat keine Rechte außerhalb seines eigenen Zustands.',
  'Rights: {0}': 'Rechte: {0}',
  'Stored key': 'Gespeicherter Schlüssel',
} as const
