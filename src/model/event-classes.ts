/** The keyspace event classes of Redis' `notify-keyspace-events`. */
import type { Kind } from './setting-kinds.ts';

/** Kinds of events in Redis' order; `A` is all of them. `K` and `E` are the channels. */
const KINDS = ['g', '$', 'l', 's', 'h', 'z', 'x', 'e', 't', 'd'];

/** Normalizes the classes as Redis does. Returns undefined if one is unknown. */
export function parseEventClasses(text: string): string | undefined {
  if (!/^[Ag$lshzxetdKE]*$/.test(text)) return undefined;
  const kinds = KINDS.filter((kind) => text.includes(kind));
  const areAll = text.includes('A') || kinds.length === KINDS.length;
  const channels = ['K', 'E'].filter((channel) => text.includes(channel));
  return `${areAll ? 'A' : kinds.join('')}${channels.join('')}`;
}

export const eventClasses: Kind<string> = {
  label: '<classes>',
  form: "a combination of 'Ag$lshzxeKEtd', such as 'Ex' or 'KEA'",
  parse: (text) => parseEventClasses(text.trim()),
  format: (value) => value,
};
