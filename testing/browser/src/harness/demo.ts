// Fills a secure cluster with the topics, groups, users and traffic of a small online shop.

import { setTimeout } from "node:timers/promises";
import kafkajs, { type Consumer, type Producer } from "kafkajs";
import type { Cluster } from "./cluster.js";

const COMMANDS = [
  "topic create orders --partitions=6 --config=retention.ms=259200000",
  "topic create payments --partitions=3",
  "topic create shipments --partitions=3",
  "topic create inventory --partitions=3 --config=cleanup.policy=compact",
  "acl add checkout --producer topic:orders",
  "acl add billing --consumer topic:orders --group billing",
  "acl add billing write topic:inventory --deny",
  "quota set user:checkout producer_byte_rate=10485760",
];
const CITIES = ["Lisbon", "Osaka", "Toronto", "Nairobi", "Zürich"];

/** Joins a group and returns once the member has its assignment. */
export async function joinGroup(
  cluster: Cluster,
  { groupId, clientId, topic }: { groupId: string; clientId: string; topic: string },
): Promise<Consumer> {
  const consumer = cluster.client(clientId).consumer({ groupId, maxWaitTimeInMs: 500 });
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachBatch: () => Promise.resolve() });
  return consumer;
}

export class Demo {
  private nextOrder = 48_000;

  private constructor(private readonly producer: Producer) {}

  static async create(cluster: Cluster): Promise<Demo> {
    await Promise.all([
      ...COMMANDS.map((command) => cluster.run(command)),
      ...["checkout", "billing"].map((user) => cluster.run(`user add ${user}`, `${user}-secret`)),
    ]);
    const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
    const demo = new Demo(cluster.client("checkout").producer({ createPartitioner }));
    await demo.producer.connect();
    await demo.placeOrders(12);
    await cluster.run("group reset-offsets analytics --topic=orders --to=earliest");
    await Promise.all([
      joinGroup(cluster, { groupId: "billing", clientId: "billing-7d9f4", topic: "orders" }),
      joinGroup(cluster, { groupId: "fraud-detection", clientId: "scorer-1", topic: "payments" }),
    ]);
    return demo;
  }

  /** Produces at a varying rate until the process exits. */
  async generateTraffic(): Promise<never> {
    for (let tick = 0; ; tick++) {
      const count = Math.round(40 + 15 * Math.sin(tick / 25) + 8 * Math.sin(tick / 7));
      // Writes are expected to fail while brokers are down.
      await Promise.allSettled([this.placeOrders(count), setTimeout(250)]);
    }
  }

  private async placeOrders(count: number): Promise<void> {
    const messages = Array.from({ length: count }, () => {
      const id = this.nextOrder++;
      const customer = { id: 1000 + ((id * 37) % 900), city: CITIES[id % CITIES.length] };
      const order = { id, total: ((id * 7919) % 20_000) / 100, currency: "EUR", customer };
      return { key: `order-${id}`, value: JSON.stringify(order), headers: { source: "checkout" } };
    });
    const topicMessages = ["orders", "payments", "shipments", "inventory"].map((topic, index) => ({
      topic,
      messages: messages.slice(0, count >> index),
    }));
    await this.producer.sendBatch({ topicMessages });
  }
}
