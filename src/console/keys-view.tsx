/** The key finder, the key browser and the hot keys. */
import { HotKeys } from './hot-keys.tsx';
import { KeyBrowser } from './key-browser.tsx';
import { KeyFinder } from './key-finder.tsx';
import type { LiveState } from './live.ts';

export function KeysView({ liveState }: { readonly liveState: LiveState }) {
  return (
    <>
      <KeyFinder {...{ liveState }} />
      <KeyBrowser />
      <HotKeys {...{ liveState }} />
    </>
  );
}
