/** The lanes of a timeline: one for each step, and one for each member of the cluster. */
import { isMetaPeer, isNode } from '../../../worlds/cluster/scenario.ts';
import type { ClusterSample, MemberSample, Recorder } from '../recorder.ts';
import type { ServiceFile, Step } from '../schema.ts';
import { endOf } from '../topology.ts';
import { markup, type Markup } from './markup.ts';
import { LEFT, round, WIDTH, type Scale } from './scale.ts';

const ROW = 18;
const LANE = 26;

/** One row per step of the scenario. */
export function steps(
  { timeline }: Pick<ServiceFile, 'timeline'>,
  scale: Scale,
): Markup | undefined {
  if (timeline.length === 0) return undefined;
  const height = timeline.length * ROW + 4;
  const rows = timeline.map((step, i) => {
    const from = scale.x(step.at);
    const isPermanent = step.do === 'crash' && step.restart === undefined;
    const width = Math.max(3, round(scale.x(isPermanent ? scale.lastsMs : endOf(step)) - from));
    const y = i * ROW + 4;
    const isLate = from > (WIDTH * 2) / 3;
    const at = isLate ? from - 5 : from + 5;
    return markup`<g><rect class="step" x="${from}" y="${y}" width="${width}" height="${ROW - 5}" rx="2"/><text class="done${isLate ? ' end' : ''}" x="${at}" y="${y + 10}">${describe(step)}</text></g>`;
  });
  return markup`<svg viewBox="0 0 ${WIDTH} ${height}" role="img" aria-label="timeline">${scale.bands(height)}${rows}</svg>`;
}

/** A step's action and fields, without its time. */
function describe(step: Step): string {
  const { at: _, do: what, ...fields } = step;
  const rest = Object.entries(fields).flatMap(([name, value]) => {
    if (value === undefined) return [];
    const text =
      typeof value === 'object' ? JSON.stringify(value).replaceAll('"', '') : String(value);
    return name === 'who' || name === 'node' ? [text] : [`${name} ${text}`];
  });
  return [what, ...rest].join(' ');
}

interface Stretch {
  readonly state: string;
  readonly fromMs: number;
  readonly toMs: number;
}

/** Each member's state over time, the decisions about it, and its number of primary shards. */
export function members(
  { samples, happenings }: Pick<Recorder, 'samples' | 'happenings'>,
  scale: Scale,
): Markup {
  const names = [...new Set(samples.flatMap(({ members: own }) => [...own.keys()]))];
  const height = names.length * LANE + 22;
  const lanes = names.map((name, i) => {
    const y = i * LANE + 3;
    const of = isMetaPeer(name) ? peerState : nodeState;
    const own = happenings.filter(
      ({ who, kind }) => who === name && kind !== 'up' && kind !== 'down',
    );
    return markup`<g><text class="label" x="${LEFT - 10}" y="${y + 14}">${name}</text>${stretches(
      samples,
      name,
      of,
    ).map(
      ({ state, fromMs, toMs }) =>
        markup`<rect class="state ${state}" x="${scale.x(fromMs)}" y="${y}" width="${round(scale.x(toMs) - scale.x(fromMs))}" height="${LANE - 7}"><title>${name} ${state}</title></rect>`,
    )}${(isNode(name) ? stretches(samples, name, ledBy) : []).map(
      ({ state, fromMs }) =>
        markup`<text class="count" x="${scale.x(fromMs) + 3}" y="${y + 13}">${state}</text>`,
    )}${own.map(
      ({ atUs, kind, words: message }) =>
        markup`<circle class="${kind}" cx="${scale.x(atUs / 1000)}" cy="${y + LANE - 9}" r="3.5"><title>${round(atUs / 1000)} ms: ${message}</title></circle>`,
    )}</g>`;
  });
  const y = names.length * LANE + 14;
  const epochs = samples.filter(({ epoch }, i) => epoch !== samples.at(i - 1)?.epoch || i === 0);
  return markup`<svg viewBox="0 0 ${WIDTH} ${height}" role="img" aria-label="members">${scale.bands(height)}${lanes}<text class="label" x="${LEFT - 10}" y="${y}">epoch</text>${thinned(
    epochs,
    scale,
  ).map(
    ({ atUs, epoch }) =>
      markup`<text class="tick" x="${scale.x(atUs / 1000) + 3}" y="${y}">${epoch}</text>`,
  )}</svg>`;
}

/** Of epochs whose labels would overlap, keeps only the last. */
function thinned(epochs: readonly ClusterSample[], scale: Scale): ClusterSample[] {
  const gapPx = 22;
  return epochs.filter(({ atUs }, i) => {
    const next = epochs.at(i + 1);
    return next === undefined || scale.x(next.atUs / 1000) - scale.x(atUs / 1000) >= gapPx;
  });
}

const nodeState = ({ status, isServing }: MemberSample): string =>
  status !== 'running' ? status : isServing ? 'serving' : 'waiting';

const peerState = ({ status, isServing }: MemberSample): string =>
  status !== 'running' ? status : isServing ? 'leading' : 'following';

const ledBy = ({ primaries }: MemberSample): string => String(primaries);

/** Merges consecutive samples with the same state. */
function stretches(
  samples: readonly ClusterSample[],
  name: string,
  of: (sample: MemberSample) => string,
): Stretch[] {
  const found: Array<{ state: string; fromMs: number; toMs: number }> = [];
  samples.forEach(({ atUs, members: all }, i) => {
    const sample = all.get(name);
    if (sample === undefined) return;
    const state = of(sample);
    const toMs = (samples.at(i + 1)?.atUs ?? atUs) / 1000;
    const last = found.at(-1);
    if (last?.state === state) last.toMs = toMs;
    else found.push({ state, fromMs: atUs / 1000, toMs });
  });
  return found;
}
