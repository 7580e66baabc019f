// Starts `highwater dev`, and runs commands and Kafka clients against it.

import assert from "node:assert/strict";
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import kafkajs from "kafkajs";

const BINARY = process.env.HIGHWATER_BINARY ?? assert.fail("HIGHWATER_BINARY is not set");
const CONSOLE_PORT_OFFSET = 50;

/** The options for a cluster with TLS, SASL and ACLs. */
export const SECURE = [
  "--secure",
  "--override=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "--override=super.users=User:admin;User:node",
];

/** The output of `highwater dev -o json`. */
interface Description {
  bootstrap_servers: string;
  brokers: { id: number; process: number }[];
  command_config: string | null;
  console: string;
  directory: string;
}

export class Cluster {
  private constructor(
    private readonly supervisor: ChildProcess,
    readonly description: Description,
  ) {
    process.once("exit", () => supervisor.kill());
  }

  static async start(...options: string[]): Promise<Cluster> {
    const port = Number.parseInt(process.env.HIGHWATER_PORTS ?? "0", 10);
    const ports = [`--port=${port}`, `--console-port=${port && port + CONSOLE_PORT_OFFSET}`];
    const settings = ["group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=3"];
    const overrides = settings.map((setting) => `--override=${setting}`);
    const supervisor = spawn(BINARY, ["dev", "--output=json", ...ports, ...overrides, ...options]);
    const errors = supervisor.stderr.toArray();
    for await (const line of createInterface(supervisor.stdout)) {
      return new Cluster(supervisor, JSON.parse(line));
    }
    throw new Error(`highwater dev did not start: ${(await errors).join("")}`);
  }

  /** The password of the user `admin` in a secure cluster. */
  get password(): string {
    const match = /password="(.+)"/.exec(this.readFile("client.properties"));
    return match?.[1] ?? assert.fail("client.properties has no password");
  }

  readFile(name: string): string {
    return readFileSync(join(this.description.directory, name), "utf8");
  }

  /** Runs a command and returns its output. A string is split into arguments at spaces. */
  async run(command: string | string[], input?: string): Promise<string> {
    const running = promisify(execFile)(BINARY, this.argumentsOf(command));
    running.child.stdin?.end(input);
    return (await running).stdout;
  }

  async query<T>(command: string): Promise<T> {
    return JSON.parse(await this.run(`${command} --output=json`));
  }

  /** Returns a client library, for tests that need group members with their own client IDs. */
  client(clientId: string): kafkajs.Kafka {
    return new kafkajs.Kafka({
      clientId,
      brokers: this.description.bootstrap_servers.split(","),
      // The default of one second includes the TLS handshake.
      connectionTimeout: 30_000,
      logLevel: kafkajs.logLevel.NOTHING,
      ...(this.description.command_config && {
        ssl: { ca: this.readFile("ca.pem") },
        sasl: { mechanism: "plain", username: "admin", password: this.password },
      }),
    });
  }

  kill(brokerId: number): void {
    const broker = this.description.brokers.find(({ id }) => id === brokerId);
    process.kill(broker?.process ?? assert.fail(`there is no broker ${brokerId}`), "SIGKILL");
  }

  restartKilledBrokers(): void {
    this.supervisor.stdin?.write("\n");
  }

  async stop(): Promise<void> {
    if (this.supervisor.kill()) await once(this.supervisor, "exit");
  }

  private argumentsOf(command: string | string[]): string[] {
    return [
      `--bootstrap-server=${this.description.bootstrap_servers}`,
      `--command-config=${this.description.command_config ?? "/dev/null"}`,
      ...(typeof command === "string" ? command.split(" ") : command),
    ];
  }
}
