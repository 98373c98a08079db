using System.Reflection;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>The DEngine that is measured: today's, or a release.</summary>
/// <param name="Server">Path of <c>dengine</c>.</param>
internal sealed record Build(string Server)
{
    /// <summary>Of a release; null for today's code.</summary>
    public string? Version { get; private init; }

    /// <summary>A release's own bench, whose <see cref="Worker"/>s have that release's client and embedded engine. Null: this program.</summary>
    public string? Bench { get; private init; }

    /// <param name="directory">What <c>.ci/build-released.sh --bench</c> has made.</param>
    /// <exception cref="ArgumentException">It is not that.</exception>
    public static Build OfRelease(string directory)
    {
        string server = Path.GetFullPath(Path.Combine(directory, "dist", "dengine")), bench = Path.GetFullPath(Path.Combine(directory, "bench", "DEngine.Bench"));
        return File.Exists(server + ".dll") && File.Exists(bench)
            ? new Build(server) { Bench = bench, Version = AssemblyName.GetAssemblyName(server + ".dll").Version!.ToString(3) }
            : throw new ArgumentException($"{directory} lacks dist/dengine or bench/DEngine.Bench. `make bench-etcd RELEASE=0.2.0` builds a release.");
    }

    /// <summary>The name of this build's case or product in the results, such as "native-put-100 of 0.2.0".</summary>
    public string Label(string name) => Version is null ? name : $"{name} of {Version}";
}
