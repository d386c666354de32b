/**
 * The console: a single-page Preact application over the admin API, served by each meta peer.
 *
 * `Live` polls the API and follows the change stream, and publishes one immutable snapshot that all
 * views render. Dialogs call the API directly, and then ask for a refresh.
 *
 * Start with `app.tsx`, `live.ts` and `api.ts`.
 */
import { render } from 'preact';
import { App } from './app.tsx';

render(<App />, document.body);
