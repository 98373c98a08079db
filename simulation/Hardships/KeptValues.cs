using DEngine.Protocol.Client;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Hardships;

/// <summary>An application that writes each key once, remembers what was acknowledged, and asks for it again. Each call runs the world until it has its answer.</summary>
internal sealed class KeptValues(SimulatedWorld world, RunPlan plan)
{
    /// <summary>Above the numbers of all operations that clients draw themselves.</summary>
    private const long FirstNumber = 3_000_000;

    private const int ReadAttempts = 5;

    private readonly List<(string Key, string Value, long RevisionMax)> _acknowledged = [];
    private long _number = FirstNumber;

    /// <summary>Of the values that were acknowledged, and that no client has tried to delete.</summary>
    public int Count => _acknowledged.Count;

    public long Bytes => _acknowledged.Sum(kept => (long)kept.Key.Length + kept.Value.Length);

    /// <summary>The last put was refused for lack of room.</summary>
    public bool IsRefusedRoom { get; private set; }

    private TimeSpan Patience => plan.Node.Raft.ElectionTimeoutMax * 2;

    /// <summary>Writes a new key. False: that was not acknowledged.</summary>
    public bool Put()
    {
        long number = ++_number;
        int length = (int)new Draws(plan.Seed).Of(Concern.Hardship, 1, number).Between(plan.Workload.ValueLengthMax / 2, plan.Workload.ValueLengthMax);
        var put = new OperationStep(0, number, ClientFunction.Write, $"kept/{number}") { Value = $"{number}".PadRight(length, '.') };
        ClientOperation done = Carry(put);
        IsRefusedRoom = done.Answer == OperationOutcome.StorageFull;
        if (IsOk(done)) _acknowledged.Add((put.Key, put.Value, world.States.LastIndex));
        return IsOk(done);
    }

    /// <summary>Deletes every second key and compacts, as far as the cluster accepts that. Like a command line, it begins without a session.</summary>
    public void DeleteHalfAndCompact()
    {
        SimulatedClient client = world.Clients[^1];
        client.Restart();
        for (int at = Count - 1; at >= 0; at -= 2)
        {
            ClientOperation done = Carry(new OperationStep(client.Index, ++_number, ClientFunction.Delete, _acknowledged[at].Key));
            if (done.Outcome != nameof(HistoryEventType.Fail)) _acknowledged.RemoveAt(at);
            if (!IsOk(done)) break;
        }

        Carry(OperationStep.OfStore(client.Index, ++_number, StoreAction.CompactAll));
    }

    /// <summary>The operator was warned that the writes after a revision will be lost.</summary>
    public void GiveUpAfter(long revision) => _acknowledged.RemoveAll(kept => kept.RevisionMax > revision);

    /// <summary>Reads one of the values at a node, whatever comes of it.</summary>
    public void Touch(int node, long which)
    {
        if (Count > 0) Read(_acknowledged[(int)(which % Count)].Key, node);
    }

    /// <summary>Reads every value, from the nodes that are up in turn.</summary>
    /// <returns>A key that gets no answer; null: there is none.</returns>
    /// <exception cref="ViolationException">A value is gone.</exception>
    public string? FindUnreadable()
    {
        int lost = 0;
        int[] nodes = [.. Enumerable.Range(0, plan.NodeCount).Where(node => world.Nodes[node].Aftermath != Aftermath.Down)];
        foreach ((int at, (string key, string value, _)) in _acknowledged.Index())
        {
            if (Enumerable.Range(0, ReadAttempts).Select(_ => Read(key, nodes[at % nodes.Length])).FirstOrDefault(IsOk) is not { } read) return key;
            if (read.ValueRead != value) lost++;
        }

        return lost == 0 ? null
            : throw new ViolationException($"KEPT {lost} of {Count} acknowledged values are gone, although the operator only followed advice and was not warned of it");
    }

    private static bool IsOk(ClientOperation operation) => operation.Outcome == nameof(HistoryEventType.Ok);

    private ClientOperation Read(string key, int node) => Carry(new OperationStep(0, ++_number, ClientFunction.Read, key) { Via = node });

    private ClientOperation Carry(OperationStep step)
    {
        SimulatedClient client = world.Clients[step.Client];
        client.Begin(step with { Patience = Patience });
        world.RunUntil(TimeSpan.MaxValue, () => !client.IsBusy);
        return client.Latest!;
    }
}
