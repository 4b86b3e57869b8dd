// A function whose code relies on the names of its classes, as TypeORM's entities do.
class Invoice {}

class OutOfStock extends Error {
  override name = this.constructor.name;
}

process.stdout.write(`${Invoice.name} ${new OutOfStock().name}`);
