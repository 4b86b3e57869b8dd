// The runtime client reaches Lambda through a native add-on, which takes minutes and a C++ compiler to build. This
// stands in for it, and reaches the parent process instead. The rest of the client is unchanged.

const Module = require('node:module');

const addOn = {
  next: () => new Promise((resolve) => process.once('message', resolve)),
  done: (_, body) => process.send({ kind: 'done', body }),
  error: (_, body) => process.send({ kind: 'error', body }),
};

const load = Module._load;
Module._load = (name, ...rest) => (name === './rapid-client.node' ? addOn : load(name, ...rest));
