import { useState } from 'preact/hooks';
import type { EventView } from '../meta/admin/index.ts';
import { clockTime, dateAndTime } from './format.ts';
import { Card } from './card.tsx';
import { isOfPerson } from './event-marks.ts';

interface Props {
  readonly events: readonly EventView[] | undefined;
  readonly shown: number;
  /** The full-page form, with dates and a search field. */
  readonly isWhole?: boolean;
}

const NONE: readonly EventView[] = [];

function has(event: EventView, words: readonly string[]): boolean {
  const text = `${event.operation} ${event.subject} ${event.words} ${event.who}`.toLowerCase();
  return words.every((word) => text.includes(word));
}

/**
 * Events of one operation in one commit share a line, since a failover may affect a thousand
 * shards. User actions are highlighted.
 */
export function Events({ events = NONE, shown, isWhole = false }: Props) {
  const [search, setSearch] = useState('');
  const [areOfPeople, setAreOfPeople] = useState(false);
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const found = events.filter((event) => (!areOfPeople || isOfPerson(event)) && has(event, words));
  const groups = Map.groupBy(found, ({ revision, operation }) => `${revision} ${operation}`);
  return (
    <Card title="Events">
      {isWhole && (
        <div class="line">
          <input
            type="search"
            aria-label="Search events"
            placeholder="Search"
            value={search}
            onInput={({ currentTarget }) => setSearch(currentTarget.value)}
          />
          <label>
            <input
              type="checkbox"
              checked={areOfPeople}
              onChange={({ currentTarget }) => setAreOfPeople(currentTarget.checked)}
            />
            User actions
          </label>
        </div>
      )}
      {isWhole && groups.size === 0 && <p class="quiet">No matching events.</p>}
      <ol class="events">
        {[...groups].slice(0, shown).map(([key, [event, ...others]]) => (
          <li key={key} class={isOfPerson(event) ? 'by-person' : undefined}>
            <time dateTime={new Date(event.atMs).toISOString()}>
              {isWhole ? dateAndTime(event.atMs) : clockTime(event.atMs)}
            </time>
            <span>
              <strong>{event.operation}</strong> {event.subject}
              {event.words !== '' && `: ${event.words}`}
              {others.length > 0 && `, and ${others.length} more`}{' '}
              <span class="quiet">{event.who}</span>
            </span>
          </li>
        ))}
      </ol>
    </Card>
  );
}
