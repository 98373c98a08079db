using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Faster.KeyValue;
using DEngine.Storage.Tests;
using DEngine.Testing;

namespace DEngine.Storage.Faster.Tests;

/// <summary>
/// Runs the public conformance suite on the FASTER key-value store, once with values in memory and once with most of them in files.
/// </summary>
public sealed class KeyValueConformanceTests
{
    public static TheoryData<string> Cases => [.. StateMachineConformance.Cases.Select(promise => promise.Name)];

    [Theory]
    [MemberData(nameof(Cases))]
    public void Faster_key_value_store(string promise) => Run(promise, new FasterKeyValueOptions { MemoryBytes = 16 << 20, IndexBytes = 1 << 20 });

    [Theory]
    [MemberData(nameof(Cases))]
    public void Faster_key_value_store_with_little_memory(string promise) => Run(promise, StoreFixture.Tiny);

    private static void Run(string name, FasterKeyValueOptions options)
    {
        using var fixture = new StoreFixture(options);
        StateMachineConformance.Cases.Single(candidate => candidate.Name == name).Run(fixture);
    }
}

/// <summary>Creates stores, each in its own directory.</summary>
internal sealed class StoreFixture(FasterKeyValueOptions options) : StateMachineFixture
{
    /// <summary>Keeps 16 KiB of values in memory, and uses files of the same size that are compacted constantly.</summary>
    public static readonly FasterKeyValueOptions Tiny = new()
    {
        PageBytes = 4096,
        MemoryBytes = 16384,
        SegmentBytes = 16384,
        IndexBytes = 4096,
        GarbageBytes = 16384,
    };

    private readonly TemporaryDirectory _directory = new();
    private int _count;

    public override IReadOnlyList<byte[]> MalformedCommands { get; } = [[], [0], [99, 1, 2, 3], [(byte)KeyValueOperation.Put, 255, 255, 255, 255]];

    public override IStateMachine Create() => new FasterKeyValueStore(Path.Combine(_directory.Path, $"{++_count}"), options);

    public override byte[] MakeCommand(ref DeterministicRandom random) => RandomCommands.Next(ref random);

    public override string ReadPublished(IStateMachine machine) => Describe((IKeyValueReader)machine);

    public static string Describe(IKeyValueReader reader)
    {
        var records = new List<KeyValueRecord>();
        reader.Scan([], [], int.MaxValue, long.MaxValue, records);
        return string.Join("\n", records.Select(record => $"{Convert.ToHexString(record.Key.Span)} {record} {Convert.ToHexString(record.Value.Span)}"));
    }

    public override void Dispose()
    {
        _directory.Dispose();
        base.Dispose();
    }
}
