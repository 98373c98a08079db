using System.Globalization;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd;

/// <summary>The command line of <see cref="EtcdCommand"/>.</summary>
/// <param name="DEngine">Path of <c>dengine</c>.</param>
/// <param name="Output">The directory for the results.</param>
/// <param name="Data">The directory in which the nodes get a temporary one. Not the system's by default, which may be in memory, where a sync is free.</param>
internal sealed record EtcdOptions(string DEngine, string Output, string Data)
{
    /// <summary>Null: etcd is left out.</summary>
    public string? Etcd { get; init; } = "etcd";

    /// <summary>Runs each of DEngine's cases too, by turns with today's code.</summary>
    public Build? Release { get; init; }

    /// <summary>Today's first.</summary>
    public IReadOnlyList<Build> Builds => Release is null ? [new(DEngine)] : [new(DEngine), Release];

    public int Rounds { get; init; } = 3;

    /// <summary>Seconds for which a case is measured in a round.</summary>
    public double Window { get; init; } = 1.2;

    /// <summary>Seconds of load that a DEngine cluster gets before the first round, so that the JIT has finished.</summary>
    public double WarmUp { get; init; } = 10;

    public IReadOnlySet<string> Cases { get; init; } = Catalog.Names.ToHashSet();

    /// <exception cref="ArgumentException">The message says what is wrong.</exception>
    public static EtcdOptions Parse(string executable, string directory, string[] arguments)
    {
        var options = new EtcdOptions(Path.GetFullPath(executable), directory, directory);

        // A verdict needs the spread of the rounds.
        if (arguments.Contains("--release")) options = options with { Rounds = 5, Window = 1.5 };
        foreach (string[] pair in arguments.Chunk(2))
        {
            options = pair switch
            {
                ["--rounds", string value] => options with { Rounds = Number(pair[0], value, 1, 100) },
                ["--window", string value] => options with { Window = Number(pair[0], value, 0.1, 600) },
                ["--warm-up", string value] => options with { WarmUp = Number(pair[0], value, 0.0, 600) },
                ["--cases", string value] => options with { Cases = Catalog.Select(value.Split(',')) },
                ["--etcd", string value] => options with { Etcd = value == "none" ? null : value },
                ["--release", string value] => options with { Release = Build.OfRelease(value) },
                ["--data", string value] => options with { Data = value },
                _ => throw new ArgumentException(
                    $"\"{string.Join(' ', pair)}\" is not an option with its value. The options are "
                    + "--rounds N, --window SECONDS, --warm-up SECONDS, --cases A,B, --etcd PATH|none, --release DIRECTORY and --data DIRECTORY."),
            };
        }

        if (options.Etcd is null) options = options with { Cases = options.Cases.Where(name => !Catalog.NeedsEtcd(name)).ToHashSet() };
        if (options.Cases.Count == 0) throw new ArgumentException("The chosen cases need etcd, and --etcd none leaves it out.");
        return File.Exists(executable) ? options : throw new ArgumentException($"There is no server at {executable}. `make build` makes dist/dengine.");
    }

    /// <exception cref="ArgumentException">The text is not a number in that range.</exception>
    public static T Number<T>(string option, string text, T min, T max)
        where T : struct, IParsable<T>, IComparable<T> =>
        T.TryParse(text, CultureInfo.InvariantCulture, out T value) && value.CompareTo(min) >= 0 && value.CompareTo(max) <= 0
            ? value
            : throw new ArgumentException($"{option} takes a number from {min} to {max}, not \"{text}\".");
}
