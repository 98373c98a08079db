using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Large;

internal enum NodeFigure
{
    /// <summary>The size of the keys and values that were acknowledged, and verified after kill -9.</summary>
    ServedMb,
    WritingMemoryMb,
    RestartedMemoryMb,

    /// <summary>write_bytes of /proc/PID/io: what the process has sent towards the device, in whole pages.</summary>
    WrittenPerBytePut,

    /// <summary>wchar of /proc/PID/io: what the process has passed to write calls.</summary>
    PassedPerBytePut,
    DiskOverLiveData,
    StartMs,
    FillPutsPerSecond,
    OverwritePutsPerSecond,
    OverwriteCpuUs,
    Retries,
    RunningBytesPerKey,
    RestartedBytesPerKey,
}

/// <summary>The figures that were measured on one node of a product.</summary>
internal sealed class NodeFigures(Product product)
{
    private readonly Dictionary<NodeFigure, List<double>> _rounds = [];

    public Product Product => product;

    public string Name => product.Label(product.Name);

    public List<string> Failures { get; } = [];

    /// <summary>One value for each round, or one for the whole run. Empty if the run did not get that far.</summary>
    public IReadOnlyList<double> this[NodeFigure figure] => _rounds.GetValueOrDefault(figure) ?? [];

    /// <summary>Adds a value of a figure. A null value is ignored.</summary>
    public void Add(NodeFigure figure, double? value)
    {
        if (value is null) return;
        _rounds.TryAdd(figure, []);
        _rounds[figure].Add(value.Value);
    }
}
