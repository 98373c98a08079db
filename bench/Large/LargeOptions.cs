using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Large;

/// <summary>The command line of <see cref="LargeCommand"/>.</summary>
/// <param name="Builds">The builds to measure. A cluster runs only the current build.</param>
/// <param name="Data">The directory under which the nodes get a temporary data directory.</param>
/// <param name="IsCluster">Whether to run operations on three nodes, instead of measuring the figures of one node.</param>
internal sealed record LargeOptions(Contenders Builds, string Data, bool IsCluster)
{
    private const string Cluster = "--cluster";

    /// <summary>The total size of the keys and values, in millions of bytes.</summary>
    public int DataMb { get; init; } = IsCluster ? 2_000 : 1_000;

    /// <summary>The nodes' heap limit, or null for no limit.</summary>
    public int? HeapLimitMib { get; init; } = IsCluster ? 384 : 512;

    /// <summary>Settings in the form FIELD=VALUE, as <c>dengine start</c> accepts them.</summary>
    public IReadOnlyList<string> Settings { get; init; } = [];

    /// <summary>The etcd executable, or null to leave etcd out.</summary>
    public string? Etcd { get; init; } = IsCluster ? null : "etcd";

    /// <summary>The number of keys in the run that measures the memory for each key. 0 skips that run.</summary>
    public int SmallKeys { get; init; } = 1_000_000;

    /// <summary>The rate of the cluster's steady writes.</summary>
    public int PutsPerSecond { get; init; } = 500;

    /// <summary>How long the killed follower stays down.</summary>
    public int DownSeconds { get; init; } = 60;

    public ServerProduct Server => ServerOf(Builds.Today);

    /// <summary>Returns the server product for a build. A cluster logs at the level "info", at which a received snapshot is logged.</summary>
    public ServerProduct ServerOf(Build build) => new(build.With(Settings.Reverse())) { HeapLimitMib = HeapLimitMib, LogLevel = IsCluster ? "info" : "error" };

    /// <exception cref="ArgumentException">An argument is invalid. The message says why.</exception>
    public static LargeOptions Parse(string executable, string directory, string[] arguments)
    {
        var options = new LargeOptions(new Contenders(new Build(Path.GetFullPath(executable))), directory, arguments.Contains(Cluster));
        foreach (string[] pair in arguments.Where(argument => argument != Cluster).Chunk(2))
        {
            options = (pair, options.IsCluster) switch
            {
                (["--data-mb", string value], _) => options with { DataMb = EtcdOptions.Number(pair[0], value, 5, 100_000) },
                (["--heap-mib", string value], _) => options with { HeapLimitMib = value == "none" ? null : EtcdOptions.Number(pair[0], value, 16, 1 << 20) },
                (["--set", string value], _) when value.IndexOf('=') > 0 => options with { Settings = [.. options.Settings, value] },
                (["--data", string value], _) => options with { Data = value },
                (["--etcd", string value], false) => options with { Etcd = value == "none" ? null : value },
                (["--release", string value], false) => options with { Builds = options.Builds with { Release = Build.Parse(value) } },
                (["--with", string value], false) => options with { Builds = options.Builds.With(value) },
                (["--small-keys", "0"], false) => options with { SmallKeys = 0 },
                (["--small-keys", string value], false) => options with { SmallKeys = EtcdOptions.Number(pair[0], value, 1_000, 100_000_000) },
                (["--puts-per-second", string value], true) => options with { PutsPerSecond = EtcdOptions.Number(pair[0], value, 10, 100_000) },
                (["--down-seconds", string value], true) => options with { DownSeconds = EtcdOptions.Number(pair[0], value, 1, 3_600) },
                _ => throw new ArgumentException(
                    $"\"{string.Join(' ', pair)}\" is not an option of this mode with its value. The options are --data-mb N, --heap-mib N|none, "
                    + "--set FIELD=VALUE and --data DIRECTORY; "
                    + "for one node also --etcd PATH|none, --release DIRECTORY, --with NAME=DIRECTORY and --small-keys N; "
                    + "with --cluster also --puts-per-second N and --down-seconds N."),
            };
        }

        return File.Exists(executable) ? options : throw new ArgumentException($"There is no server at {executable}. Run `make build` to create dist/dengine.");
    }
}
