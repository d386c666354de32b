/** The settings that nodes and meta peers share. It imports no code of a node, which peers do not load. */
import { choice, word, type Kind } from '../input/kinds.ts';
import { setting } from '../input/settings.ts';

export const memberName = word(
  'up to 63 letters, digits, dots, dashes and underscores',
  /^[A-Za-z0-9][\w.-]{0,62}$/,
);

/** Takes any Kubernetes label value, such as `US-ASHBURN-AD-1`. */
export const zoneName: Kind<string> = {
  ...memberName,
  parse: (text) => memberName.parse(text)?.toLowerCase().replaceAll('.', '_'),
};

export const machineName = word('1 to 255 printable characters', /^[!-~]{1,255}$/);

export const metricsSettings = {
  'metrics-token': {
    ...setting(
      word('1 to 512 printable characters', /^[!-~]{1,512}$/),
      undefined,
      'Token that gives Prometheus access to /metrics only.',
    ),
    secret: true,
  },
  'alt-metrics-token': {
    ...setting(
      word('1 to 512 printable characters', /^[!-~]{1,512}$/),
      undefined,
      'Also accepted as the metrics token, during a rotation.',
    ),
    secret: true,
  },
};

const log = <T, Default extends T | undefined>(
  kind: Kind<T>,
  fallback: Default,
  summary: string,
) => ({
  ...setting(kind, fallback, summary),
  group: 'LOG',
});

export const logSettings = {
  'log-level': log(
    choice(['debug', 'info', 'warn', 'error', 'silent'] as const),
    'info',
    'Minimum log level.',
  ),
  'log-format': log(
    choice(['text', 'json'] as const),
    undefined,
    'Log format. Default: text on a terminal, otherwise json.',
  ),
};
