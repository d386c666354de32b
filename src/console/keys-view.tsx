/** The key finder, the key browser and the hot keys. */
import { HotKeys } from './hot-keys.tsx';
import { KeyBrowser } from './key-browser.tsx';
import { KeyFinder } from './key-finder.tsx';
import type { Sight } from './live.ts';

export function KeysView({ sight }: { readonly sight: Sight }) {
  return (
    <>
      <KeyFinder {...{ sight }} />
      <KeyBrowser />
      <HotKeys {...{ sight }} />
    </>
  );
}
