/** The German texts of alerts and forecasts. */
export const deAlerts = {
  Alerts: 'Alarme',
  'Since {0}.': 'Seit {0}.',
  'It is silenced.': 'Er ist stummgeschaltet.',
  'Silence for two hours': 'Für zwei Stunden stummschalten',
  'Run `{0}`.': '`{0}` ausführen.',
  Forecast: 'Vorhersage',
  Series: 'Messreihe',
  'This node has not watched the series long enough for a forecast.':
    'Dieser Knoten beobachtet die Messreihe noch nicht lange genug für eine Vorhersage.',
  'In {0}: about {1}, between {2} and {3}.': 'In {0}: etwa {1}, zwischen {2} und {3}.',
  'The band is a forecast. The history is too short to check it.':
    'Das Band ist eine Vorhersage. Der Verlauf ist zu kurz, um sie zu prüfen.',
  'The band is a 95 % forecast. In {1} checks against the past, {0} % of the values fell within it.':
    'Das Band ist eine 95-%-Vorhersage. Bei {1} Prüfungen am Verlauf lagen {0} % der Werte darin.',
} as const
