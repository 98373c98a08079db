using System.Globalization;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd;

/// <summary>The command line of <see cref="EtcdBenchCommand"/>.</summary>
/// <param name="Builds">The builds to compare. Each runs all of DEngine's cases.</param>
/// <param name="Output">The directory for the results.</param>
/// <param name="Data">
/// The directory under which the nodes get a temporary data directory. The default is not the system's temporary directory, which may be in memory, where a
/// sync costs nothing.
/// </param>
internal sealed record EtcdOptions(Contenders Builds, string Output, string Data)
{
    /// <summary>The etcd executable, or null to leave etcd out.</summary>
    public string? Etcd { get; init; } = "etcd";

    /// <summary>The number of rounds of the cases that need new clusters each time.</summary>
    public int Rounds { get; init; } = 3;

    /// <summary>The seconds for which a case is measured in each of the <see cref="Rounds"/>.</summary>
    public double Window { get; init; } = 2.8;

    /// <summary>The number of turns (short bursts of load, alternating with the other clusters) that each cluster gets in a load case.</summary>
    public int Turns => Math.Max(1, (int)Math.Round(Rounds * Window / Statistics.Turns.Seconds));

    /// <summary>Seconds of load that a new DEngine cluster gets before it is measured, so that the JIT has finished.</summary>
    public double WarmUp { get; init; } = 5;

    /// <summary>Whether DEngine's clusters receive puts before the warm-up, until each of them has compacted its history.</summary>
    public bool FillsHistory { get; init; }

    /// <summary>
    /// Whether a case also runs together with the DEngine cases that it is compared with. The regression check of a build does not need them.
    /// </summary>
    public bool HasOwnCounterparts { get; init; } = true;

    public IReadOnlySet<string> Cases { get; init; } = Catalog.Names.ToHashSet();

    /// <exception cref="ArgumentException">An argument is invalid. The message says why.</exception>
    public static EtcdOptions Parse(string executable, string directory, string[] arguments)
    {
        var options = new EtcdOptions(new Contenders(new Build(Path.GetFullPath(executable))), directory, directory);
        List<string> settings = [];
        foreach (string[] pair in arguments.Chunk(2))
        {
            if (pair is ["--set", string setting]) settings.Add(setting);
            options = pair switch
            {
                ["--rounds", string value] => options with { Rounds = Number(pair[0], value, 1, 100) },
                ["--window", string value] => options with { Window = Number(pair[0], value, 0.1, 600) },
                ["--warm-up", string value] => options with { WarmUp = Number(pair[0], value, 0.0, 600) },
                ["--cases", string value] => options with { Cases = Catalog.Select(value.Split(',')), HasOwnCounterparts = value != "check" },
                ["--etcd", string value] => options with { Etcd = value == "none" ? null : value },
                ["--history", "new" or "full"] => options with { FillsHistory = pair[1] == "full" },
                ["--release", string value] => options with { Builds = options.Builds with { Release = Build.Parse(value) } },
                ["--with", string value] => options with { Builds = options.Builds.With(value) },
                ["--set", _] => options,
                ["--data", string value] => options with { Data = value },
                _ => throw new ArgumentException(
                    $"\"{string.Join(' ', pair)}\" is not an option with its value. The options are "
                    + "--rounds N, --window SECONDS, --warm-up SECONDS, --history new|full, --cases A,B, --etcd PATH|none, --release DIRECTORY, "
                    + "--with NAME=DIRECTORY[,VARIABLE=VALUE]..., --set FIELD=VALUE and --data DIRECTORY."),
            };
        }

        options = options with { Builds = options.Builds.WithAll(settings) };
        if (options.Etcd is null) options = options with { Cases = options.Cases.Where(name => !Catalog.IsEtcds(name)).ToHashSet() };
        if (options.Cases.Count == 0) throw new ArgumentException("The selected cases need etcd, but --etcd none excludes it.");
        return File.Exists(executable) ? options : throw new ArgumentException($"There is no server at {executable}. Run `make build` to create dist/dengine.");
    }

    /// <exception cref="ArgumentException">The text is not a number in that range.</exception>
    public static T Number<T>(string option, string text, T min, T max)
        where T : struct, IParsable<T>, IComparable<T> =>
        T.TryParse(text, CultureInfo.InvariantCulture, out T value) && value.CompareTo(min) >= 0 && value.CompareTo(max) <= 0
            ? value
            : throw new ArgumentException($"{option} takes a number from {min} to {max}, not \"{text}\".");
}
