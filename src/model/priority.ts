/** Tenant priorities, which apply when a node is overloaded. */
import { z } from 'zod';

/** In the order in which they are shed. */
export const PRIORITIES = ['low', 'normal', 'high'] as const;
export const prioritySchema = z.enum(PRIORITIES);
export type Priority = (typeof PRIORITIES)[number];

/** A tenant's relative share of the CPU under contention. */
export const PRIORITY_WEIGHTS: Readonly<Record<Priority, number>> = {
  low: 0.25,
  normal: 1,
  high: 4,
};

export const isBelow = (one: Priority, other: Priority): boolean =>
  PRIORITIES.indexOf(one) < PRIORITIES.indexOf(other);
