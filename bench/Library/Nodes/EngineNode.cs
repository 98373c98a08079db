using DEngine.Configuration;

namespace DEngine.Bench.Library.Nodes;

/// <summary>An embedded DEngine node with default settings. It also runs on a release's libraries, so newer API needs a separate method.</summary>
internal sealed class EngineNode(EmbeddedEngine engine, NodeKind kind) : ICounterNode
{
    private const string Name = "counter";

    private readonly ReadOnlyMemory<byte> _command = new byte[ICounterNode.CommandBytes];
    private readonly Increment _increment = Increment.Padded();

    public bool IsLeader => engine.IsLeader;

    public long Applied => kind switch
    {
        NodeKind.Service => engine.StateMachine<CounterService>().Local.State.Count,
        NodeKind.Database => DatabaseWorkload.CountInserts(engine),
        _ => engine.StateMachine<CounterMachine>().Local.Count,
    };

    public static async Task<ICounterNode> StartAsync(NodeSetup setup)
    {
        var services = new EngineServices();
        if (setup.Kind == NodeKind.Database) DatabaseWorkload.AddTo(services, Name);
        else services.StateMachines[Name] = setup.Kind == NodeKind.Service ? () => new CounterService() : () => new CounterMachine();
        EmbeddedEngine engine = await EmbeddedEngine.StartAsync(new DEngineOptions { Cluster = ClusterOf(setup) }, services);
        await engine.WaitReadyAsync();
        return new EngineNode(engine, setup.Kind);
    }

    public static ClusterOptions ClusterOf(NodeSetup setup) => new()
    {
        NodeId = (uint)setup.Index + 1,
        ListenAddress = setup.ListenAddress,
        InitialCluster = [.. setup.Members.Select((address, index) => new ClusterMember { Id = (uint)index + 1, Address = address })],
        DbRootDir = Path.Combine(setup.Directory, "db"),
        LogDir = Path.Combine(setup.Directory, "logs"),
    };

    public Task ProposeAsync(TimedCaller caller) => kind switch
    {
        NodeKind.Service => SendToServiceAsync(caller),
        NodeKind.Database => DatabaseWorkload.RunAsync(engine, caller),
        _ => caller.BatchSize > 1 ? ProposeBatchesAsync(caller) : ProposeCommandsAsync(caller),
    };

    public Task HandOverAsync() => HandOverAsync(engine);

    public static async Task HandOverAsync(EmbeddedEngine engine)
    {
        try
        {
            await engine.TransferLeadershipAsync(target: 1);
        }
        catch (DEngineException)
        {
            // The first node has not caught up yet, or the leader has changed. The benchmark asks again.
        }
    }

    public ValueTask DisposeAsync() => engine.DisposeAsync();

    private async Task SendToServiceAsync(TimedCaller caller)
    {
        IServiceClient service = engine.Service(Name);
        while (caller.Next()) await service.SendAsync(_increment);
    }

    private async Task ProposeCommandsAsync(TimedCaller caller)
    {
        IReplicated<CounterMachine> counter = engine.StateMachine<CounterMachine>();
        while (caller.Next()) await counter.ProposeBytesAsync(_command);
    }

    /// <summary>A release's process never calls this method, so it never compiles the call that its libraries may lack.</summary>
    private async Task ProposeBatchesAsync(TimedCaller caller)
    {
        IReplicated<CounterMachine> counter = engine.StateMachine<CounterMachine>();
        ReadOnlyMemory<byte>[] batch = [.. Enumerable.Repeat(_command, caller.BatchSize)];
        while (caller.Next()) await counter.ProposeBatchAsync(batch);
    }
}
