namespace DEngine.Server.Tests.Fuzzing;

/// <summary>One of DEngine's parsers, as a function of arbitrary bytes.</summary>
/// <param name="Name">The name for <c>make fuzz TARGET=</c>.</param>
/// <param name="Samples">Valid inputs. A function, because instrumented code must not run before the fuzzer is attached.</param>
/// <param name="Parse">Returns true if the input is accepted, and false if it is rejected. Any exception is a bug.</param>
internal sealed record FuzzTarget(string Name, Func<IEnumerable<byte[]>> Samples, Func<byte[], bool> Parse)
{
    /// <summary>Enough for fixed buffers and a parsed document of the input, and far less than trusting a length field would allocate.</summary>
    private const long AllocatedBytesMax = 4 << 20, AllocatedPerByteMax = 512;

    public static IReadOnlyList<FuzzTarget> All { get; } =
    [
        new("frames", WireTargets.FrameSamples, WireTargets.ParseFrame) { HasOwnPropertyTest = true },
        new("messages", WireTargets.MessageSamples, WireTargets.ParseMessage) { HasOwnPropertyTest = true },
        new("handshake", WireTargets.HelloSamples, WireTargets.ParseHello) { HasOwnPropertyTest = true },
        new("login", WireTargets.LoginSamples, WireTargets.ParseLogin),
        new("service-reads", WireTargets.ServiceReadSamples, WireTargets.ParseServiceRead),
        new("refusal", WireTargets.RejectionSamples, WireTargets.ParseRejection),
        new("token", RequestTargets.TokenSamples, RequestTargets.ParseToken),
        new("http-query", RequestTargets.QuerySamples, RequestTargets.ParseQuery),
        new("http-body", RequestTargets.BodySamples, RequestTargets.ParseBody),
        new("http-txn", RequestTargets.TxnSamples, RequestTargets.ParseTxn),
        new("etcd-json", RequestTargets.EtcdSamples, RequestTargets.ParseEtcd),
        new("etcd-grpc", RequestTargets.GrpcSamples, RequestTargets.ParseGrpc),
        new("store-commands", StateTargets.StoreSamples, StateTargets.ApplyStoreCommand) { HasOwnPropertyTest = true },
        new("access-commands", StateTargets.AccessSamples, StateTargets.ApplyAccessCommand),
        new("quota-commands", StateTargets.QuotaSamples, StateTargets.ApplyQuotaCommand),
        new("machine-commands", StateTargets.MachineSamples, StateTargets.ParseMachineCommand),
        new("snapshot", SnapshotTargets.PieceSamples, SnapshotTargets.ReadPieces),
        new("snapshot-users", SnapshotTargets.UserSamples, SnapshotTargets.ReadUsers),
        new("backup", SnapshotTargets.BackupSamples, SnapshotTargets.RestoreBackup),
    ];

    /// <summary>Whether tests/Core.Tests already feeds corrupted inputs to this parser.</summary>
    public bool HasOwnPropertyTest { get; private init; }

    public static FuzzTarget Named(string name) => All.Single(target => target.Name == name);

    /// <summary>Parses, and throws if that takes too much memory.</summary>
    public bool Run(byte[] input)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        bool isValue = Parse(input);
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        if (allocated > AllocatedBytesMax + (AllocatedPerByteMax * input.Length))
            Assert.Fail($"{Name} has allocated {allocated} bytes for an input of {input.Length}.");
        return isValue;
    }

    /// <summary>Runs a parser that rejects input by throwing <typeparamref name="TRejection"/>, and returns whether it accepted.</summary>
    public static bool Passes<TRejection>(Action parse)
        where TRejection : Exception
    {
        try
        {
            parse();
            return true;
        }
        catch (TRejection)
        {
            return false;
        }
    }
}
