/** The style sheet of the reports, for light and dark mode. */
import { Markup } from './markup.ts';

export const STYLE = new Markup(`
:root { color-scheme: light dark; --text: #1b2430; --soft: #667485; --back: #ffffff; --panel: #f5f7fa;
  --rule: #dde3ea; --good: #1a7f4b; --bad: #c4322b; --serving: #a9dcc0; --waiting: #f3d48a;
  --down: #d98b86; --paused: #b9a7e0; --step: #e9a15b; --p0: #f5f7fa; --p1: #eaeff5;
  --l0: #2563b8; --l1: #c2571a; --l2: #1a7f4b; --l3: #8b3fb0; --l4: #a88a00; --l5: #c4326e; }
@media (prefers-color-scheme: dark) { :root { --text: #e4e9ef; --soft: #9aa7b5; --back: #14181d;
  --panel: #1c2229; --rule: #333d48; --good: #5cc28d; --bad: #ff857d; --serving: #25593d;
  --waiting: #6f581b; --down: #7d3430; --paused: #51427c; --step: #a4642a; --p0: #1a2027; --p1: #222a33;
  --l0: #78aef2; --l1: #f09a62; --l2: #6ccf9a; --l3: #c795e6; --l4: #dcc24a; --l5: #f28ab2; } }
* { box-sizing: border-box; }
body { margin: 0; background: var(--back); color: var(--text); font: 15px/1.5 system-ui, sans-serif; }
main { max-width: 1080px; margin: 0 auto; padding: 24px 20px 60px; }
h1, h2 { line-height: 1.25; margin: 0 0 8px; }
section { border-top: 1px solid var(--rule); margin-top: 36px; padding-top: 28px; }
section:first-child { border: 0; margin: 0; padding: 0; }
p { max-width: 75ch; margin: 8px 0; }
small, .key { color: var(--soft); }
a { color: var(--l0); }
code, pre { font: 12.5px/1.5 ui-monospace, monospace; }
code { background: var(--panel); padding: 2px 6px; border-radius: 4px; overflow-wrap: anywhere; }
pre { overflow-x: auto; background: var(--panel); padding: 12px; border-radius: 6px; }
table { border-collapse: collapse; margin: 14px 0; }
th { text-align: left; color: var(--soft); font-weight: 500; }
th, td { padding: 3px 18px 3px 0; border-bottom: 1px solid var(--rule); font-variant-numeric: tabular-nums; }
.good { color: var(--good); } .bad { color: var(--bad); }
.failure { border-left: 4px solid var(--bad); padding: 4px 14px; margin: 14px 0; background: var(--panel); }
summary { cursor: pointer; }
figure { margin: 18px 0; }
svg { display: block; width: 100%; height: auto; font: 11px system-ui, sans-serif; }
svg + svg { margin-top: 2px; }
text { fill: var(--text); } .tick { fill: var(--soft); }
.name { font-weight: 600; } .label { text-anchor: end; } .end { text-anchor: end; }
.phase.p0 { fill: var(--p0); } .phase.p1 { fill: var(--p1); }
.step { fill: var(--step); } .count { font-size: 10px; }
.state { rx: 3px; }
.leading { fill: var(--l0); background: var(--l0); opacity: 0.55; } .following { fill: var(--rule); }
.serving { fill: var(--serving); background: var(--serving); }
.waiting { fill: var(--waiting); background: var(--waiting); }
.down { fill: var(--down); background: var(--down); }
.paused, .asleep { fill: var(--paused); background: var(--paused); }
circle, .dot { stroke: var(--back); }
.failover { fill: var(--bad); background: var(--bad); }
.switch { fill: var(--l0); background: var(--l0); }
.renewed { fill: var(--soft); } .move { fill: var(--l4); background: var(--l4); }
.line { fill: none; stroke-width: 1.6; stroke-linejoin: round; stroke-linecap: round; }
.l0 { stroke: var(--l0); background: var(--l0); } .l1 { stroke: var(--l1); background: var(--l1); }
.l2 { stroke: var(--l2); background: var(--l2); } .l3 { stroke: var(--l3); background: var(--l3); }
.l4 { stroke: var(--l4); background: var(--l4); } .l5 { stroke: var(--l5); background: var(--l5); }
.key { font-size: 13px; max-width: none; }
.key i { display: inline-block; width: 12px; height: 12px; border-radius: 3px; margin: 0 3px 0 12px; vertical-align: -1px; }
.key i.dot { width: 8px; height: 8px; border-radius: 50%; vertical-align: 1px; }
`);
