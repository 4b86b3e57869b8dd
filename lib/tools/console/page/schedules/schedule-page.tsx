import { useState } from 'preact/hooks';
import type { ScheduleView } from '../../../operations/schedules.ts';
import { useQuery } from '../address.ts';
import { Card } from '../components/card.tsx';
import { Json } from '../components/json.tsx';
import { Table } from '../components/table.tsx';
import { Title } from '../components/title.tsx';
import { Revealed } from '../job/data-access.tsx';
import { Loaded } from '../shell/loaded.tsx';
import { useSource } from '../shell/source.ts';
import { useRead } from '../use-read.ts';
import { detailColumns, RemoveButton, tenantColumn } from './schedule-columns.tsx';

const trail = [['Schedules', 'schedules']] as const;

/** Shows one schedule, with the input of a dynamic one. */
export function SchedulePage() {
  const { name = '', key = '' } = useQuery<'name' | 'key'>();
  const poll = useRead('schedule', { name, key });
  return (
    <>
      {!poll.answer && <Title text={key} trail={trail} />}
      <Loaded poll={poll}>{(schedule) => <Schedule key={schedule.id} {...{ schedule }} />}</Loaded>
    </>
  );
}

function Schedule({ schedule }: { schedule: ScheduleView }) {
  const { id, type, tenant } = schedule;
  const columns = tenant === undefined ? detailColumns : [tenantColumn, ...detailColumns];
  return (
    <>
      <Title text={id} trail={trail}>
        <div class="buttons">
          <RemoveButton schedule={schedule} />
        </div>
      </Title>
      <Card title="Runs" note="in the schedule's own time zone">
        <Table rows={[schedule]} columns={columns} getKey={() => id} />
      </Card>
      {type === 'dynamic' && <Input schedule={schedule} />}
    </>
  );
}

/** The input may be personal, so the console of a deployment reads it only after a click. */
function Input({ schedule: { job: name, key } }: { schedule: ScheduleView }) {
  const [isShown, setShown] = useState(useSource().kind === 'dev');
  const poll = useRead('schedule/data', isShown ? { name, key } : undefined);
  const access = { ...poll, reveal: isShown ? undefined : () => setShown(true) };
  return (
    <Card title="Input">
      <Revealed access={access} label="Show input">
        {({ input }) => <Json value={input} />}
      </Revealed>
    </Card>
  );
}
