import type { Plugin } from 'vitepress';

/**
 * Corrects the ARIA roles in the search and the sidebar of VitePress 1.6, which axe refuses.
 *
 * The dialog calls itself a button, each result is a link inside an option, and the icons of keys have no role.
 * The title of a group in the sidebar calls itself a button, and contains the button that opens the group.
 * Remove this once test/project/site passes without it.
 */
export const accessibleTheme: Plugin = {
  name: 'accessible-theme',
  enforce: 'pre',
  transform(code, id) {
    if (id.endsWith('/VPSidebarItem.vue'))
      return code.replace(':role="itemRole"', '').replace(':tabindex="item.items && 0"', '');
    if (!id.endsWith('/VPLocalSearchBox.vue')) return undefined;
    return code
      .replace(/role="button".*?aria-haspopup="listbox"/s, 'role="dialog" aria-modal="true"')
      .replace(/(:id="'localsearch-item-.*?role="option")\s*>\s*<a/s, 'role="none"><a $1')
      .replaceAll('<kbd :aria-label', '<kbd role="img" :aria-label')
      .replace(/:aria-label="\[\.\.\.p\.titles.*"/, '');
  },
};
