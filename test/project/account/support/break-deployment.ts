// Loaded into the CDK app, this adds two buses with one name. The second fails when the rest of the stack exists.

if (process.argv[1]?.endsWith('app/app.ts')) {
  const { App, aws_events: events, Stack } = await import('aws-cdk-lib');
  const { synth } = App.prototype;
  App.prototype.synth = function (this: InstanceType<typeof App>) {
    App.prototype.synth = synth;
    const stack = Stack.of(this.node.findChild(this.node.getContext('name')));
    let previous = stack.node.findChild('Jobs');
    for (const id of ['FirstBus', 'SecondBus']) {
      const bus = new events.CfnEventBus(stack, id, { name: `${stack.stackName}-bus` });
      bus.node.addDependency(previous);
      previous = bus;
    }
    return this.synth();
  };
}

export {};
