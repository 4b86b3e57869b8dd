import type { Page } from 'playwright-core';

/**
 * Lists the texts and controls that the operator can't get to see at the page's present width: those that are hidden,
 * and those that stick out of an element that doesn't scroll. The page as a whole must not scroll sideways either.
 *
 * It leaves out the hint for a keyboard, the scale of a timeline, the heads of a table whose cells show their titles,
 * and the lane of a group, which only draws the jobs that the group's page lists.
 */
export function findUnreachableContent(page: Page): Promise<readonly string[]> {
  return page.evaluate(`{
    const exempt = 'kbd, .axis, .stacks thead, .spoken, .skip, option, details:not([open]) > :not(summary), .lane:has(> a)';
    function findProblem(element) {
      if (!element.checkVisibility() || getComputedStyle(element).fontSize === '0px') return 'hidden';
      if (getComputedStyle(element).textOverflow === 'ellipsis' && element.scrollWidth > element.clientWidth) return 'shortened';
      const range = document.createRange();
      range.selectNodeContents(element);
      let box = element.matches('input, select, textarea, pre') ? element.getBoundingClientRect() : range.getBoundingClientRect();
      for (let parent = element.parentElement; parent; parent = parent.parentElement) {
        const { overflowX } = getComputedStyle(parent);
        const frame = parent.getBoundingClientRect();
        if (overflowX === 'auto') box = frame;
        const clips = overflowX !== 'visible' || parent === document.body;
        if (clips && box.width > 0 && (box.left < frame.left - 1 || box.right > frame.right + 1)) return 'cut off';
      }
    }
    const hasText = (element) => [...element.childNodes].some((node) => node.nodeType === Node.TEXT_NODE && node.data.trim());
    [...document.querySelectorAll('#app *')]
      .filter((element) => !element.closest(exempt) && (hasText(element) || element.matches('a, button, input, select')))
      .flatMap((element) => {
        const problem = findProblem(element);
        return problem ? [problem + ': ' + element.outerHTML.slice(0, 160)] : [];
      });
  }`);
}
