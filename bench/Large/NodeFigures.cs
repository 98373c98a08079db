namespace DEngine.Bench.Large;

/// <summary>What one node of a product has shown. A figure is null if the run did not get that far.</summary>
internal sealed class NodeFigures(string product)
{
    public string Product => product;

    public List<string> Failures { get; } = [];

    /// <summary>Keys and values that were acknowledged, and verified after kill -9.</summary>
    public double? ServedMb { get; set; }

    public double? WritingMemoryMb { get; set; }

    public double? RestartedMemoryMb { get; set; }

    /// <summary>write_bytes of /proc/PID/io: what the process has sent towards the device, in whole pages.</summary>
    public double? WrittenPerBytePut { get; set; }

    /// <summary>wchar of /proc/PID/io: what the process has passed to write calls.</summary>
    public double? PassedPerBytePut { get; set; }

    public double? DiskOverLiveData { get; set; }

    public double? StartMs { get; set; }

    public double? FillPutsPerSecond { get; set; }

    public double? OverwritePutsPerSecond { get; set; }

    public double? Retries { get; set; }

    public double? RunningBytesPerKey { get; set; }

    public double? RestartedBytesPerKey { get; set; }
}
