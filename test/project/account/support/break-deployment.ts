// Loaded into the CDK app, this adds two buses with one name. The second fails when the rest of the stack exists.

if (process.argv[1]?.endsWith('app/app.ts')) {
  const { App, aws_events: events, Stack } = await import('aws-cdk-lib');
  const { synth } = App.prototype;
  App.prototype.synth = function (this: InstanceType<typeof App>) {
    App.prototype.synth = synth;
    const stack = Stack.of(this.node.findChild(this.node.getContext('name')));
    const first = new events.CfnEventBus(stack, 'FirstBus', { name: `${stack.stackName}-bus` });
    first.node.addDependency(stack.node.findChild('Jobs'));
    // If the name were written out again, synthesis would already refuse it.
    new events.CfnEventBus(stack, 'SecondBus', { name: first.ref });
    return this.synth();
  };
}

export {};
