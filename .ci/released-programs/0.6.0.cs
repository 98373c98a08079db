// An application of release 0.6.0. It changes the members of a cluster of raw nodes, and uses the archive's new members. See test-released-binary.sh.
using DEngine;
using DEngine.Configuration;
using DEngine.Core.StateMachine;
using DEngine.Storage.Disk;

// The directories stay from the run on the released libraries to the run on today's. Each run adds a voter.
uint run = Directory.Exists("raw") ? 2u : 1u, added = 2 + run;
SortedDictionary<uint, (RawNode Node, Sum Sum, RealDisk Disk)> nodes = [];
Queue<RawMessage> network = new();
TimeSpan now = TimeSpan.Zero;
for (uint id = 1; id <= added; id++)
{
    var options = new RawNodeOptions { NodeId = id, Voters = [1, 2], IsJoining = id > 2, EntriesPerSnapshot = 5 };
    var disk = new RealDisk(Directory.CreateDirectory($"raw/{id}").FullName);
    var sum = new Sum();
    nodes[id] = (new RawNode(options, disk, sum, seed: (10 * run) + id, now), sum, disk);
}

RawNode first = nodes[1].Node;
Expect(run == 2, first.Warnings.Count > 0);
for (int i = 0; i < 10; i++) Await(() => first.Propose(nodes[1].Sum.Encode(1), now));
Await(() => first.AddLearner(added, now));
Expect(new RawMember(Id: added, IsVoter: false), MemberAtFirst(added));
Await(() => first.Promote(nodeId: added, now: now));
Expect(true, MemberAtFirst(added).IsVoter);
Await(() => first.TransferLeadership(added, now));
Await(nodes[added].Node.Read);
Expect(10L * run, nodes[added].Sum.State);
if (run == 2)
{
    Await(() => first.Remove(2, now));
    Expect(default(RawMember), MemberAtFirst(2));
}

foreach ((RawNode node, _, RealDisk disk) in nodes.Values)
{
    node.Dispose();
    disk.Dispose();
}

Expect("later", new BackupOptions { LeaveBehind = "later" }.LeaveBehind);
Expect(4, (int)ArchiveFindingKind.MissingKey);

await using (DEngineClient server = DEngineClient.Connect(args[0]))
{
    string key = $"{Guid.NewGuid()}";
    long revision = await server.PutAsync(key, "value");
    Expect(revision, (await server.GetAsync(key))?.Revision);
}

Console.WriteLine(typeof(DEngineClient).Assembly.GetName().Version!.ToString(3));

RawMember MemberAtFirst(uint id)
{
    Await(first.Read);
    return first.Members.FirstOrDefault(member => member.Id == id);
}

// A rejected request has had no effect, so it is sent again.
void Await(Func<RawRequest> send)
{
    RawRequest request = send();
    while (request.Outcome != RawOutcome.Done)
    {
        if (request.Outcome == RawOutcome.Unknown) throw new InvalidOperationException("a request has an unknown outcome");
        if (request.Outcome == RawOutcome.Refused) request = send();
        now += TimeSpan.FromMilliseconds(5);
        while (network.TryDequeue(out RawMessage message)) nodes[message.To].Node.Receive(message.Bytes.Span, now);
        foreach (RawMessage message in nodes.Values.SelectMany(running => running.Node.Step(now))) network.Enqueue(message);
    }
}

static void Expect(object? expected, object? actual)
{
    if (!Equals(expected, actual)) throw new InvalidOperationException($"expected {expected}, not {actual}");
}

class Sum() : JsonStateMachine<long, long, long>(0)
{
    protected override (long, long) Apply(long state, long command, ApplyContext context) => (state + command, state + command);
}
