// Draws the statuses of a job, and what changes them.
import { writeFileSync } from 'node:fs';

const path = 'docs/images/job-life.svg';
const colours = {
  grey: 'fill="#f6f8fa" stroke="#8c959f"',
  blue: 'fill="#ddf4ff" stroke="#0969da"',
  green: 'fill="#dafbe1" stroke="#1a7f37"',
  red: 'fill="#ffebe9" stroke="#cf222e"',
};

const shapes = [
  drawStatus('queued', 330, 90, colours.grey),
  drawStatus('running', 330, 250, colours.blue),
  drawStatus('waiting', 515, 176, colours.grey),
  drawStatus('failed', 110, 420, colours.red),
  drawStatus('succeeded', 330, 420, colours.green),
  drawStatus('cancelled', 550, 420, colours.grey),
  drawArrow('M330 20V64', 'you submit it', 274, 42),
  drawArrow('M330 114V224', 'a worker\nclaims it', 286, 166),
  drawArrow('M330 274V394', 'it returns', 378, 366),
  drawArrow('M285 274 160 394', 'an error, or too\nmany tries', 156, 316),
  drawArrow('M375 274 500 394', 'you cancel it', 506, 346),
  drawArrow('M54 396V90H258', 'you retry it', 156, 80),
  drawArrow('M400 250H515V202', 'it waits, or is retried\nafter an error or crash', 498, 272),
  drawArrow('M515 152V102H402', 'it may run', 464, 124),
  drawArrow('M585 176H606M400 78H606V394', 'you cancel it', 504, 68),
  drawText('Each of these three is saved in one write with its event.', 330, 480),
];

writeFileSync(
  path,
  `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 660 506" role="img" font-family="system-ui, 'Liberation Sans', sans-serif" font-size="15" text-anchor="middle" fill="#1f2328">
  <title>The life of a job</title>
  <marker id="tip" viewBox="0 0 10 10" refX="9" refY="5" markerWidth="6" markerHeight="6" orient="auto"><path d="M0 0 10 5 0 10z" fill="#57606a"/></marker>
  <rect x="1" y="1" width="658" height="504" rx="10" fill="#ffffff" stroke="#d0d7de"/>
  ${shapes.join('\n  ')}
</svg>
`,
);
console.log(path);

function drawStatus(name: string, x: number, y: number, colour: string): string {
  const box = `<rect x="${x - 70}" y="${y - 24}" width="140" height="48" rx="8" stroke-width="1.5" ${colour}/>`;
  return `<g font-size="18" font-weight="600">${box}${drawText(name, x, y + 6)}</g>`;
}

function drawArrow(route: string, label: string, x: number, y: number): string {
  return `<path d="${route}" fill="none" stroke="#57606a" stroke-width="2" marker-end="url(#tip)"/>${drawText(label, x, y)}`;
}

function drawText(text: string, x: number, y: number): string {
  const lines = text.split('\n');
  return lines.map((line, i) => `<text x="${x}" y="${y + 20 * i}">${line}</text>`).join('');
}
