/** How `FUNCTION LOAD`, `RESTORE` and `DELETE` transform a tenant's libraries. Pure. */
import type { FunctionLibrary } from '../../model/index.ts';

type Libraries = readonly FunctionLibrary[];

/**
 * Returns the new libraries, or an error reply.
 *
 * @param isEcho whether this library was last changed through another node. Cluster clients send a
 * change to each primary, and expect each to accept it once.
 */
export type LibraryEdit = (
  libraries: Libraries,
  isEcho: (name: string) => boolean,
) => Libraries | string;

/** @param whenPresent the error for a library that exists; without it, the library is replaced */
export function adding(added: Libraries, whenPresent?: (name: string) => string): LibraryEdit {
  return (libraries, isEcho) => {
    const byName = new Map(libraries.map((library) => [library.name, library]));
    for (const library of added) {
      const { name, code } = library;
      const present = byName.get(name);
      const isRepeated = present?.code === code && isEcho(name);
      if (present !== undefined && whenPresent !== undefined && !isRepeated) {
        return whenPresent(name);
      }
      byName.set(name, library);
    }
    const names = new Set(added.map(({ name }) => name));
    const kept = libraries.filter(({ name }) => !names.has(name));
    const taken = firstRepeatedFunction([...kept, ...added]);
    return taken === undefined ? [...byName.values()] : `ERR Function ${taken} already exists`;
  };
}

export function deleting(name: string): LibraryEdit {
  return (libraries, isEcho) => {
    const kept = libraries.filter((library) => library.name !== name);
    return kept.length < libraries.length || isEcho(name) ? kept : 'ERR Library not found';
  };
}

/** `FCALL` ignores the case of names. */
function firstRepeatedFunction(libraries: Libraries): string | undefined {
  const seen = new Set<string>();
  for (const { functions } of libraries) {
    for (const { name } of functions) {
      const { size } = seen;
      if (seen.add(name.toLowerCase()).size === size) return name;
    }
  }
  return undefined;
}
