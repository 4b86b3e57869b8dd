import {
  Activity,
  Calendar,
  Inbox,
  List,
  type LucideIcon,
  Send,
  Table2,
  Users,
} from 'lucide-preact';
import type { ComponentType } from 'preact';
import type { SourceDescription } from '../source.ts';
import { looks } from './components/looks.ts';
import { Title } from './components/title.tsx';
import { EventsPage } from './events/events-page.tsx';
import { FailuresPage } from './failures/failures-page.tsx';
import { GroupPage } from './groups-and-limits/group-page.tsx';
import { GroupsPage } from './groups-and-limits/groups-page.tsx';
import { LimitsPage } from './groups-and-limits/limits-page.tsx';
import { JobPage } from './job/job-page.tsx';
import { JobsPage } from './jobs/jobs-page.tsx';
import { SearchPage } from './jobs/search-page.tsx';
import { TablesPage } from './memory/tables-page.tsx';
import { OverviewPage } from './overview/overview-page.tsx';
import { QueuePage } from './queues/queue-page.tsx';
import { QueuesPage } from './queues/queues-page.tsx';
import { SchedulePage } from './schedules/schedule-page.tsx';
import { SchedulesPage } from './schedules/schedules-page.tsx';
import { TenantPage } from './tenants/tenant-page.tsx';

interface Page {
  /** The last segment of its address. */
  readonly name: string;
  readonly Content: ComponentType;
  readonly menu?: { readonly label: string; readonly Icon: LucideIcon };
  /** The page whose item in the menu stands for this one. */
  readonly parent?: string;
  /** The menu has such a page only if this is true of the source. */
  readonly needs?: keyof Pick<SourceDescription, 'isInMemory' | 'hasTenants'>;
}

export const pages: readonly Page[] = [
  { name: 'overview', Content: OverviewPage, menu: { label: 'Overview', Icon: Activity } },
  { name: 'failures', Content: FailuresPage, menu: { label: 'Failures', Icon: looks.failed.Icon } },
  { name: 'jobs', Content: JobsPage, menu: { label: 'Jobs', Icon: List } },
  { name: 'job', Content: JobPage, parent: 'jobs' },
  { name: 'search', Content: SearchPage },
  { name: 'groups', Content: GroupsPage, menu: { label: 'Groups', Icon: looks.group.Icon } },
  { name: 'group', Content: GroupPage, parent: 'groups' },
  { name: 'limits', Content: LimitsPage, menu: { label: 'Limits', Icon: looks.limit.Icon } },
  { name: 'limit', Content: LimitsPage, parent: 'limits' },
  {
    name: 'tenant',
    Content: TenantPage,
    menu: { label: 'Tenants', Icon: Users },
    needs: 'hasTenants',
  },
  { name: 'queues', Content: QueuesPage, menu: { label: 'Queues', Icon: Inbox } },
  { name: 'queue', Content: QueuePage, parent: 'queues' },
  { name: 'schedules', Content: SchedulesPage, menu: { label: 'Schedules', Icon: Calendar } },
  { name: 'schedule', Content: SchedulePage, parent: 'schedules' },
  { name: 'events', Content: EventsPage, menu: { label: 'Events', Icon: Send } },
  {
    name: 'tables',
    Content: TablesPage,
    menu: { label: 'Tables', Icon: Table2 },
    needs: 'isInMemory',
  },
];

export function findPage(name: string): Page {
  return pages.find((page) => page.name === name) ?? { name, Content: MissingPage };
}

function MissingPage() {
  return <Title text="The console has no such page" />;
}
