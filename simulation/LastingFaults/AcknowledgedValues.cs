using DEngine.Protocol.Client;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;

namespace DEngine.Simulation.LastingFaults;

/// <summary>
/// An application that writes each key once, remembers the acknowledged values, and reads them back. Each call runs the simulation until its operation has
/// finished.
/// </summary>
internal sealed class AcknowledgedValues(SimulatedWorld world, RunPlan plan)
{
    /// <summary>The starting operation number, which is above the numbers of all operations that clients generate themselves.</summary>
    private const long FirstNumber = 3_000_000;

    private const int ReadAttempts = 5;

    private readonly List<(string Key, string Value, long RevisionMax)> _acknowledged = [];
    private long _number = FirstNumber;

    /// <summary>The number of acknowledged values that no client has tried to delete.</summary>
    public int Count => _acknowledged.Count;

    public long Bytes => _acknowledged.Sum(kept => (long)kept.Key.Length + kept.Value.Length);

    /// <summary>Whether the last put was rejected for lack of space.</summary>
    public bool WasRejectedForSpace { get; private set; }

    /// <summary>How often keys have been deleted to free space.</summary>
    public int Deletions { get; private set; }

    private TimeSpan Timeout => plan.Node.Raft.ElectionTimeoutMax * 2;

    /// <summary>Writes a new key. Returns false if the write was not acknowledged.</summary>
    public bool Put()
    {
        long number = ++_number;
        int length = (int)new RandomStreams(plan.Seed).Of(Concern.Hardship, 1, number).Between(plan.Workload.ValueLengthMax / 2, plan.Workload.ValueLengthMax);
        var put = new OperationStep(0, number, ClientFunction.Write, $"kept/{number}") { Value = $"{number}".PadRight(length, '.') };
        ClientOperation done = Execute(put);
        WasRejectedForSpace = done.Response == OperationOutcome.StorageFull;
        if (IsOk(done)) _acknowledged.Add((put.Key, put.Value, world.States.LastIndex));
        return IsOk(done);
    }

    /// <summary>
    /// Deletes every second key and compacts, as far as the cluster accepts these commands. Like a command-line client, it starts without a session.
    /// </summary>
    public void DeleteHalfAndCompact()
    {
        SimulatedClient client = world.Clients[^1];
        client.Restart();
        Deletions++;
        for (int at = Count - 1; at >= 0; at -= 2)
        {
            ClientOperation done = Execute(new OperationStep(client.Index, ++_number, ClientFunction.Delete, _acknowledged[at].Key));
            if (done.Outcome != nameof(HistoryEventType.Fail)) _acknowledged.RemoveAt(at);
            if (!IsOk(done)) break;
        }

        Execute(OperationStep.OfStore(client.Index, ++_number, StoreAction.CompactAll));
    }

    /// <summary>Stops expecting the values written after <paramref name="revision"/>, because the operator was warned that they will be lost.</summary>
    public void GiveUpAfter(long revision) => _acknowledged.RemoveAll(kept => kept.RevisionMax > revision);

    /// <summary>Reads one of the values through a node, and ignores the result.</summary>
    public void Touch(int node, long which)
    {
        if (Count > 0) Read(_acknowledged[(int)(which % Count)].Key, node);
    }

    /// <summary>Reads every value, rotating through the nodes that are up.</summary>
    /// <returns>A key that could not be read, or null if all keys could be read.</returns>
    /// <exception cref="ViolationException">An acknowledged value was lost.</exception>
    public string? FindUnreadable()
    {
        int lost = 0;
        int[] nodes = [.. Enumerable.Range(0, plan.NodeCount).Where(node => world.Nodes[node].FinalState != FinalState.Down)];
        foreach ((int at, (string key, string value, _)) in _acknowledged.Index())
        {
            if (Enumerable.Range(0, ReadAttempts).Select(_ => Read(key, nodes[at % nodes.Length])).FirstOrDefault(IsOk) is not { } read) return key;
            if (read.ValueRead != value) lost++;
        }

        return lost == 0 ? null
            : throw new ViolationException(
                $"KEPT {lost} of {Count} acknowledged values are gone, although the operator only followed advice and was not warned of the loss");
    }

    private static bool IsOk(ClientOperation operation) => operation.Outcome == nameof(HistoryEventType.Ok);

    private ClientOperation Read(string key, int node) => Execute(new OperationStep(0, ++_number, ClientFunction.Read, key) { Via = node });

    private ClientOperation Execute(OperationStep step)
    {
        SimulatedClient client = world.Clients[step.Client];
        client.Begin(step with { Timeout = Timeout });
        world.RunUntil(TimeSpan.MaxValue, () => !client.IsBusy);
        return client.Latest!;
    }
}
